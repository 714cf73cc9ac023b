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

void AppendHeader(std::string& payload, const std::optional<PayloadHeader>& header) {
  payload.push_back(static_cast<char>(header ? kPayloadFormat : kPlainPayloadFormat));
  if (header) Writer(payload).Sized(Encode(*header));
}

template <class Batch>
Result<std::optional<Batch>> DecodeBatch(std::string_view payload) {
  if (payload.empty()) return std::optional<Batch>();
  if (!HasKnownFormat(payload)) {
    return UnknownFormat("a batch of commands in the log",
                         static_cast<std::uint8_t>(payload.front()), kPayloadFormat);
  }
  Result<Batch> batch = Decode<Batch>(SplitPayload(payload).batch);
  return batch ? std::optional(std::move(*batch)) : std::nullopt;
}

// Returns the batch's time; nullopt if the payload is no batch, perhaps after some visits.
template <class Visitor>
std::optional<WallMs> VisitCommands(std::string_view payload, const Visitor& visit) {
  if (!HasKnownFormat(payload)) return std::nullopt;
  Reader reader(SplitPayload(payload).batch);
  const WallMs time_ms = reader.Varint();
  CommandView command;
  for (std::size_t left = reader.Count(); left > 0 && reader.ok(); --left) {
    Get(reader, command);
    if (reader.ok()) visit(command);
  }
  return reader.done() ? std::optional(time_ms) : std::nullopt;
}

}  // namespace

// The log keeps the payload, so it gets little more room than it needs.
std::string BeginPayload(const std::optional<PayloadHeader>& header, WallMs time_ms,
                         std::size_t commands, std::size_t command_bytes) {
  constexpr std::size_t kUsualPrefixBytes = 32;
  constexpr std::size_t kUsualHintBytes = 16;
  const std::size_t hints = header ? header->heads.size() : 0;
  std::string payload;
  payload.reserve(kUsualPrefixBytes + hints * kUsualHintBytes + command_bytes);
  AppendHeader(payload, header);
  Writer writer(payload);
  writer.Varint(time_ms);
  writer.Varint(commands);
  return payload;
}

std::string EncodePayload(const CommandBatch& batch) {
  std::string payload;
  AppendHeader(payload, std::nullopt);
  AppendEncoded(payload, batch);
  return payload;
}

std::string EncodePayload(const PayloadHeader& header, const CommandBatch& batch) {
  std::string payload;
  AppendHeader(payload, header);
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
  std::string stripped;
  AppendHeader(stripped, header);
  return stripped.append(SplitPayload(payload).batch);
}

Result<std::optional<CommandBatch>> DecodePayload(std::string_view payload) {
  return DecodeBatch<CommandBatch>(payload);
}

Result<std::optional<CommandBatchView>> ViewPayload(std::string_view payload) {
  return DecodeBatch<CommandBatchView>(payload);
}

bool PayloadHolds(std::string_view payload, CommandKind kind) {
  bool found = false;
  const auto look = [&](const CommandView& command) { found |= command.kind == kind; };
  return VisitCommands(payload, look) && found;
}

WallMs VisitPayloadKeys(std::string_view payload,
                        const std::function<void(std::string_view)>& visit,
                        const std::function<void(const OnceToken&)>& visit_once) {
  const auto visit_command = [&](const CommandView& command) {
    VisitKeys(command, [&](const KeyAccess& access) { visit(access.key); });
    if (command.once && visit_once) visit_once(*command.once);
  };
  return VisitCommands(payload, visit_command).value_or(0);
}

}  // namespace decree
