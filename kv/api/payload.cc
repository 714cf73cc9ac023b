#include "kv/api/payload.h"

#include <algorithm>
#include <utility>

#include "kv/base/per_thread.h"
#include "kv/base/unknown_format.h"

namespace decree {
namespace {

bool HasLevel6Header(std::string_view payload) {
  return payload.starts_with(kLevel6PayloadFormat) || payload.starts_with(kLevel8PayloadFormat);
}

bool HasLevel5Header(std::string_view payload) {
  return payload.starts_with(kLevel5PayloadFormat) || HasLevel6Header(payload);
}

bool IsHashed(std::string_view payload) {
  return payload.starts_with(kHashedPayloadFormat) ||
         payload.starts_with(kRootDepthPayloadFormat) || HasLevel5Header(payload);
}

std::uint8_t PayloadFormatOf(const PayloadHeader& header) {
  if (header.level_8) return kLevel8PayloadFormat;
  if (header.level_5) return header.level_6 ? kLevel6PayloadFormat : kLevel5PayloadFormat;
  if (*header.root_depth) return kRootDepthPayloadFormat;
  return header.hashed ? kHashedPayloadFormat : kPayloadFormat;
}

bool HasHeader(std::string_view payload) {
  return payload.starts_with(kPayloadFormat) || IsHashed(payload);
}

bool HasKnownFormat(std::string_view payload) {
  return HasHeader(payload) || payload.starts_with(kPlainPayloadFormat);
}

struct PayloadParts {
  std::optional<std::string_view> header;
  std::string_view batch;  // empty if the header is cut off
};

PayloadParts SplitPayload(std::string_view payload) {
  if (!HasHeader(payload)) return {std::nullopt, payload.substr(1)};
  Reader reader(payload.substr(1));
  const std::string_view header = reader.Sized();
  return {header, reader.Raw(reader.left())};
}

void AppendHeader(std::string& payload, const std::optional<PayloadHeader>& header) {
  if (!header) return payload.push_back(static_cast<char>(kPlainPayloadFormat));
  payload.push_back(static_cast<char>(PayloadFormatOf(*header)));
  std::string bytes;
  if (header->level_5) {
    AppendEncoded(bytes, header->ranges);
    AppendEncoded(bytes, header->watch);
  }
  AppendEncoded(bytes, *header);
  Writer(payload).Sized(bytes);
}

Status CheckPayloadFormat(std::string_view payload) {
  if (payload.empty() || HasKnownFormat(payload)) return {};
  return UnknownFormat("a batch of commands in the log", static_cast<std::uint8_t>(payload.front()),
                       kNewestPayloadFormat);
}

// Unlike Decode, it keeps the capacity of the vectors in `into`.
template <class T>
bool DecodeInto(std::string_view bytes, T& into) {
  Reader reader(bytes);
  Get(reader, into);
  return reader.done();
}

bool DecodeHeaderInto(std::string_view payload, PayloadHeader& header) {
  Reader reader(*SplitPayload(payload).header);
  header.hashed = IsHashed(payload);
  header.level_5 = HasLevel5Header(payload);
  header.level_6 = HasLevel6Header(payload);
  header.level_8 = payload.starts_with(kLevel8PayloadFormat);
  header.ranges.clear();
  header.watch = {};
  if (header.level_5) {
    Get(reader, header.ranges);
    Get(reader, header.watch);
  }
  Get(reader, header);
  return reader.done();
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
  if (!HasHeader(payload)) return std::nullopt;
  PayloadHeader header;
  if (!DecodeHeaderInto(payload, header)) return std::nullopt;
  return header;
}

std::string WithoutHints(std::string_view payload) {
  std::optional<PayloadHeader> header = DecodePayloadHeader(payload);
  if (!header) return std::string(payload);
  header->heads.clear();
  header->ranges.clear();
  std::string stripped;
  AppendHeader(stripped, header);
  return stripped.append(SplitPayload(payload).batch);
}

Result<std::optional<CommandBatch>> DecodePayload(std::string_view payload) {
  if (const Status known = CheckPayloadFormat(payload); !known) return known.error();
  if (payload.empty()) return std::optional<CommandBatch>();
  Result<CommandBatch> batch = Decode<CommandBatch>(SplitPayload(payload).batch);
  return batch ? std::optional(std::move(*batch)) : std::nullopt;
}

struct DecodedPayload::Parts {
  Blob payload;  // held, so that no other payload can have its address
  std::optional<PayloadHeader> header;
  CommandBatchView batch;
  bool has_batch = false;
};

// Null while an instance uses it.
std::unique_ptr<DecodedPayload::Parts>& DecodedPayload::Spare() {
  return PerThread<std::unique_ptr<Parts>>();
}

DecodedPayload::DecodedPayload(const Blob& payload) : parts_(std::move(Spare())) {
  if (!parts_) parts_ = std::make_unique<Parts>();
  if (parts_->payload == payload) return;
  parts_->payload = payload;
  const bool known = HasKnownFormat(View(payload));
  const PayloadParts split = known ? SplitPayload(*payload) : PayloadParts();
  std::optional<PayloadHeader>& header = parts_->header;
  if (!split.header || !DecodeHeaderInto(*payload, header ? *header : header.emplace())) {
    header.reset();
  }
  parts_->has_batch = known && DecodeInto(split.batch, parts_->batch);
}

DecodedPayload::~DecodedPayload() { Spare() = std::move(parts_); }

Status DecodedPayload::CheckFormat() const { return CheckPayloadFormat(View(parts_->payload)); }

const CommandBatchView* DecodedPayload::batch() const {
  return parts_->has_batch ? &parts_->batch : nullptr;
}

const std::optional<PayloadHeader>& DecodedPayload::header() const { return parts_->header; }

std::uint8_t DecodedPayload::format() const {
  return parts_->header ? static_cast<std::uint8_t>(parts_->payload->front()) : kPlainPayloadFormat;
}

bool DecodedPayload::Holds(CommandKind kind) const {
  const auto is_of_kind = [kind](const CommandView& command) { return command.kind == kind; };
  return parts_->has_batch && std::ranges::any_of(parts_->batch.commands, is_of_kind);
}

}  // namespace decree
