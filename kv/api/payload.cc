#include "kv/api/payload.h"

#include <utility>

#include "kv/base/unknown_format.h"

namespace decree {
namespace {

bool HasKnownFormat(std::string_view payload) {
  return payload.starts_with(kPayloadFormat) || payload.starts_with(kPlainPayloadFormat);
}

struct PayloadParts {
  std::optional<std::string_view> header;
  std::string_view batch;  // empty if the header is cut off
};

PayloadParts SplitPayload(std::string_view payload) {
  if (!payload.starts_with(kPayloadFormat)) return {std::nullopt, payload.substr(1)};
  Reader reader(payload.substr(1));
  const std::string_view header = reader.Sized();
  return {header, reader.Raw(reader.left())};
}

std::string BeginPayload(const PayloadHeader& header) {
  std::string payload(1, static_cast<char>(kPayloadFormat));
  Writer(payload).Sized(Encode(header));
  return payload;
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
CommandKind SkipCommand(Reader& reader, const KeyVisitor& visit, std::optional<OnceToken>& once) {
  const auto kind = static_cast<CommandKind>(reader.Varint());
  for (int i = 0; i < 4; ++i) reader.Varint();  // session
  const std::string_view key = SkipKeyAndValue(reader);
  if (kind == CommandKind::kPut || kind == CommandKind::kDelete) visit(key);
  for (std::size_t left = reader.Count(); left > 0 && reader.ok(); --left) {
    reader.Varint();  // kind
    visit(SkipKeyAndValue(reader));
  }
  Get(reader, once);
  return kind;
}

}  // namespace

std::string EncodePayload(const CommandBatch& batch) {
  std::string payload(1, static_cast<char>(kPlainPayloadFormat));
  AppendEncoded(payload, batch);
  return payload;
}

std::string EncodePayload(const PayloadHeader& header, const CommandBatch& batch) {
  std::string payload = BeginPayload(header);
  AppendEncoded(payload, batch);
  return payload;
}

std::optional<PayloadHeader> DecodePayloadHeader(std::string_view payload) {
  if (!payload.starts_with(kPayloadFormat)) return std::nullopt;
  Result<PayloadHeader> header = Decode<PayloadHeader>(*SplitPayload(payload).header);
  return header ? std::optional(std::move(*header)) : std::nullopt;
}

std::string WithoutHints(std::string_view payload) {
  std::optional<PayloadHeader> header = DecodePayloadHeader(payload);
  if (!header) return std::string(payload);
  header->heads.clear();
  return BeginPayload(*header).append(SplitPayload(payload).batch);
}

Result<std::optional<CommandBatch>> DecodePayload(std::string_view payload) {
  if (payload.empty()) return std::optional<CommandBatch>();
  if (!HasKnownFormat(payload)) {
    return UnknownFormat("a batch of commands in the log",
                         static_cast<std::uint8_t>(payload.front()), kPayloadFormat);
  }
  Result<CommandBatch> batch = Decode<CommandBatch>(SplitPayload(payload).batch);
  return batch ? std::optional(std::move(*batch)) : std::nullopt;
}

bool PayloadHolds(std::string_view payload, CommandKind kind) {
  if (!HasKnownFormat(payload)) return false;
  Reader reader(SplitPayload(payload).batch);
  reader.Varint();  // time_ms
  bool found = false;
  std::optional<OnceToken> once;
  const auto ignore = [](std::string_view) {};
  for (std::size_t left = reader.Count(); left > 0 && reader.ok(); --left) {
    found |= SkipCommand(reader, ignore, once) == kind;
  }
  return found && reader.done();
}

WallMs VisitPayloadKeys(std::string_view payload,
                        const std::function<void(std::string_view)>& visit,
                        const std::function<void(const OnceToken&)>& visit_once) {
  if (!HasKnownFormat(payload)) return 0;
  Reader reader(SplitPayload(payload).batch);
  const WallMs time_ms = reader.Varint();
  std::optional<OnceToken> once;
  for (std::size_t left = reader.Count(); left > 0 && reader.ok(); --left) {
    SkipCommand(reader, visit, once);
    if (once && visit_once) visit_once(*once);
  }
  return time_ms;
}

}  // namespace decree
