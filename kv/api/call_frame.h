// The frames of the native protocol, as nodes and clients write and read them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/api/rpc.h"
#include "kv/base/frame.h"

namespace decree {

// A frame with a call in it: varint id, then the encoded body (RpcRequest or RpcResponse).
// Appends nothing and returns false if the frame would be too large.
template <class Body>
bool AppendCallFrame(std::string& out, FrameType type, std::uint64_t id, const Body& body) {
  const std::size_t begin = BeginFrame(out);
  Writer(out).Varint(id);
  AppendEncoded(out, body);
  if (out.size() - begin - kFrameHeaderBytes > kMaxFramePayload) {
    out.resize(begin);
    return false;
  }
  FinishFrame(out, begin, static_cast<std::uint16_t>(type));
  return true;
}

template <class Body>
bool ParseCallFrame(std::string_view payload, std::uint64_t* id, Body* body) {
  Reader reader(payload);
  *id = reader.Varint();
  Get(reader, *body);
  return reader.done();
}

template <class Body>
std::string EncodeFrame(FrameType type, const Body& body) {
  std::string out;
  const std::size_t begin = BeginFrame(out);
  AppendEncoded(out, body);
  FinishFrame(out, begin, static_cast<std::uint16_t>(type));
  return out;
}

}  // namespace decree
