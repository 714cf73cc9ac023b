#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

// Added to the kind of an event: the put has an expiry time, or the delete is an expiry.
constexpr std::uint64_t kEventHasExpiry = 2;

constexpr std::size_t kWord = 8;

void AppendBig(std::string& out, std::uint64_t value) {
  char bytes[kWord];
  for (std::size_t i = 0; i < kWord; ++i) bytes[i] = static_cast<char>(value >> (56 - 8 * i));
  out.append(bytes, kWord);
}

std::uint64_t LoadBig(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < kWord; ++i) value = value << 8 | static_cast<unsigned char>(bytes[i]);
  return value;
}

Error Malformed(const char* what) {
  return Error(Errc::kCorruption, std::string("malformed record: ") + what);
}

}  // namespace

void AssignDataKey(std::string& out, std::string_view key) {
  out.reserve(1 + key.size());
  out.assign(1, 'd').append(key);
}

std::string DataKey(std::string_view key) {
  std::string row;
  AssignDataKey(row, key);
  return row;
}

void AssignDataValue(std::string& out, const DataRow& row) {
  out.reserve(row.value.size() + 24);
  out.assign(1, kRowFormat);
  Writer writer(out);
  writer.Varint(row.version);
  writer.Varint(row.expires_at_ms);
  writer.Raw(row.value);
}

std::string DataValue(const DataRow& row) {
  std::string bytes;
  AssignDataValue(bytes, row);
  return bytes;
}

Result<DataRow> ParseDataValue(std::string_view bytes) {
  if (bytes.empty() || bytes.front() != kRowFormat) return Malformed("data format");
  Reader reader(bytes.substr(1));
  DataRow row;
  row.version = reader.Varint();
  row.expires_at_ms = reader.Varint();
  if (!reader.ok()) return Malformed("data");
  row.value = reader.Raw(reader.left());
  return row;
}

std::string ExpiryKey(WallMs expires_at_ms, std::string_view key) {
  std::string row;
  row.reserve(1 + kWord + key.size());
  row.push_back('e');
  AppendBig(row, expires_at_ms);
  row.append(key);
  return row;
}

std::string ExpiryValue(std::uint64_t value_bytes) {
  std::string bytes;
  Writer(bytes).Varint(value_bytes);
  return bytes;
}

Result<ExpiryRow> ParseExpiryRow(std::string_view row_key, std::string_view row_value) {
  if (row_key.size() < 1 + kWord) return Malformed("expiry key");
  Reader reader(row_value);
  ExpiryRow row{LoadBig(row_key.substr(1)), row_key.substr(1 + kWord), reader.Varint()};
  if (!reader.done()) return Malformed("expiry");
  return row;
}

std::optional<std::string_view> UserKeyOf(std::string_view row_key) {
  if (row_key.starts_with('d')) return row_key.substr(1);
  if (row_key.starts_with('e') && row_key.size() > kWord) return row_key.substr(1 + kWord);
  return std::nullopt;
}

std::string SessionKey(std::uint64_t client) {
  std::string row("s");
  AppendBig(row, client);
  return row;
}

Result<std::uint64_t> ParseSessionKey(std::string_view row_key) {
  if (row_key.size() != 1 + kWord) return Malformed("session key");
  return LoadBig(row_key.substr(1));
}

std::string ResultKey(std::uint64_t client, std::uint64_t sequence) {
  std::string row;
  row.reserve(1 + 2 * kWord);
  row.push_back('r');
  AppendBig(row, client);
  AppendBig(row, sequence);
  return row;
}

Result<std::pair<std::uint64_t, std::uint64_t>> ParseResultKey(std::string_view row_key) {
  if (row_key.size() != 1 + 2 * kWord) return Malformed("result key");
  return std::pair(LoadBig(row_key.substr(1)), LoadBig(row_key.substr(1 + kWord)));
}

std::string OnceKey(const OnceToken& token) {
  std::string row;
  row.reserve(1 + 2 * kWord);
  row.push_back('i');
  AppendBig(row, token.name_high);
  AppendBig(row, token.name_low);
  return row;
}

std::string OnceExpiryKey(WallMs expires_at_ms, const OnceToken& token) {
  std::string row;
  row.reserve(1 + 3 * kWord);
  row.push_back('x');
  AppendBig(row, expires_at_ms);
  AppendBig(row, token.name_high);
  AppendBig(row, token.name_low);
  return row;
}

Result<OnceExpiry> ParseOnceExpiryKey(std::string_view row_key) {
  if (row_key.size() != 1 + 3 * kWord) return Malformed("expiry of an idempotency key");
  const OnceToken token{LoadBig(row_key.substr(1 + kWord)), LoadBig(row_key.substr(1 + 2 * kWord)),
                        0};
  return OnceExpiry{LoadBig(row_key.substr(1)), token};
}

std::string HistoryKey(std::uint64_t version, std::string_view prefix) {
  std::string row(prefix);
  AppendBig(row, version);
  return row;
}

Result<std::uint64_t> ParseHistoryKey(std::string_view row_key) {
  if (row_key.size() != 1 + kWord) return Malformed("history key");
  return LoadBig(row_key.substr(1));
}

std::string HistoryValue(const HistoryRow& row) {
  std::string bytes;
  bytes.reserve(row.key.size() + row.value.size() + 24);
  bytes.push_back(kRowFormat);
  Writer writer(bytes);
  writer.Varint(row.time_ms);
  const bool has_expiry = row.expiry.expired || row.expiry.expires_at_ms != 0;
  writer.Varint(static_cast<std::uint64_t>(row.kind) | (has_expiry ? kEventHasExpiry : 0));
  writer.Sized(row.key);
  if (has_expiry && row.kind == KeyEventKind::kPut) writer.Varint(row.expiry.expires_at_ms);
  writer.Raw(row.value);
  return bytes;
}

Result<HistoryRow> ParseHistoryValue(std::string_view bytes) {
  if (bytes.empty() || bytes.front() != kRowFormat) return Malformed("history format");
  Reader reader(bytes.substr(1));
  HistoryRow row;
  row.time_ms = reader.Varint();
  const std::uint64_t tag = reader.Varint();
  const std::uint64_t kind = tag & ~kEventHasExpiry;
  row.kind = static_cast<KeyEventKind>(kind);
  row.key = reader.Sized();
  if (tag != kind && row.kind == KeyEventKind::kPut) row.expiry.expires_at_ms = reader.Varint();
  row.expiry.expired = tag != kind && row.kind == KeyEventKind::kDelete;
  if (!reader.ok() || kind > static_cast<std::uint64_t>(KeyEventKind::kMax)) {
    return Malformed("history");
  }
  row.value = reader.Raw(reader.left());
  return row;
}

}  // namespace decree::store
