#include "kv/api/payload.h"

#include <utility>

#include "kv/base/unknown_format.h"

namespace decree {
namespace {

bool HasKnownFormat(std::string_view payload) {
  return !payload.empty() && static_cast<std::uint8_t>(payload.front()) == kPayloadFormat;
}

// The fields in their order, as DECREE_FIELDS names them.
void SkipCondition(Reader& reader) {
  for (int i = 0; i < 2; ++i) reader.Varint();  // kind, version
  reader.Sized();                               // value
}

std::string_view SkipKeyAndValue(Reader& reader) {
  const std::string_view key = reader.Sized();
  reader.Sized();  // value
  SkipCondition(reader);
  reader.Varint();  // ttl_ms
  return key;
}

template <class KeyVisitor>
CommandKind SkipCommand(Reader& reader, const KeyVisitor& visit) {
  const auto kind = static_cast<CommandKind>(reader.Varint());
  for (int i = 0; i < 4; ++i) reader.Varint();  // session
  const std::string_view key = SkipKeyAndValue(reader);
  if (kind == CommandKind::kPut || kind == CommandKind::kDelete) visit(key);
  for (std::size_t left = reader.Count(); left > 0 && reader.ok(); --left) {
    reader.Varint();  // kind
    visit(SkipKeyAndValue(reader));
  }
  const bool once = reader.Varint() != 0;
  for (int i = 0; once && i < 3; ++i) reader.Varint();
  return kind;
}

}  // namespace

std::string EncodePayload(const CommandBatch& batch) {
  std::string payload(1, static_cast<char>(kPayloadFormat));
  AppendEncoded(payload, batch);
  return payload;
}

Result<std::optional<CommandBatch>> DecodePayload(std::string_view payload) {
  if (payload.empty()) return std::optional<CommandBatch>();
  if (!HasKnownFormat(payload)) {
    return UnknownFormat("a batch of commands in the log",
                         static_cast<std::uint8_t>(payload.front()), kPayloadFormat);
  }
  Result<CommandBatch> batch = Decode<CommandBatch>(payload.substr(1));
  return batch ? std::optional(std::move(*batch)) : std::nullopt;
}

bool PayloadHolds(std::string_view payload, CommandKind kind) {
  if (!HasKnownFormat(payload)) return false;
  Reader reader(payload.substr(1));
  reader.Varint();  // time_ms
  bool found = false;
  for (std::size_t left = reader.Count(); left > 0 && reader.ok(); --left) {
    found |= SkipCommand(reader, [](std::string_view) {}) == kind;
  }
  return found && reader.done();
}

void VisitPayloadKeys(std::string_view payload,
                      const std::function<void(std::string_view)>& visit) {
  if (!HasKnownFormat(payload)) return;
  Reader reader(payload.substr(1));
  reader.Varint();  // time_ms
  for (std::size_t left = reader.Count(); left > 0 && reader.ok(); --left) {
    SkipCommand(reader, visit);
  }
}

}  // namespace decree
