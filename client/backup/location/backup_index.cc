#include "client/backup/location/backup_index.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "kv/auth/crypto.h"
#include "kv/base/check.h"
#include "kv/base/codec.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"
#include "kv/base/shard_range.h"
#include "kv/base/unknown_format.h"

namespace decree::bulk {
namespace {

constexpr std::string_view kIndexMagic = "DCRINDEX";
constexpr std::uint8_t kFirstIndexFormat = 1;
constexpr std::uint8_t kIndexFormat = 2;
// It sorts before every name of generation 0, which begins with 15 digits.
constexpr std::string_view kGenerationMark = "0-";
constexpr std::size_t kKeyIdBytes = 8;
constexpr std::size_t kIndexHeaderBytes = kIndexMagic.size() + 1 + kKeyIdBytes;
// Listings are in ascending order, so a name has this number minus the time.
constexpr std::uint64_t kLastTimeMs = 999'999'999'999'999;
constexpr std::size_t kTimeDigits = 15;
constexpr std::size_t kMaxFileNameBytes = 255;

std::string TextOf(UploadId upload) { return ToHex64(upload.high) + ToHex64(upload.low); }

// These read leniently. The callers compare the name that they would write with the one they got.
template <class Number>
Number TakeNumber(std::string_view& text, std::size_t max_digits, int base) {
  if (text.starts_with('-')) text.remove_prefix(1);
  const std::string_view digits = text.substr(0, max_digits);
  Number number = 0;
  const char* const end =
      std::from_chars(digits.data(), digits.data() + digits.size(), number, base).ptr;
  text.remove_prefix(static_cast<std::size_t>(end - digits.data()));
  return number;
}

std::uint64_t TakeHex64(std::string_view& text) {
  return TakeNumber<std::uint64_t>(text, kHex64Digits, 16);
}

UploadId TakeUploadId(std::string_view& text) {
  const std::uint64_t high = TakeHex64(text);
  return {high, TakeHex64(text)};
}

bool IsPlainFileName(std::string_view name) {
  const auto allowed = [](char c) { return c > ' ' && c <= '~' && c != '/'; };
  return !name.empty() && name.size() <= kMaxFileNameBytes && !name.starts_with('.') &&
         std::ranges::all_of(name, allowed);
}

bool IsWellFormed(const IndexFile& file, std::size_t overhead) {
  std::uint64_t left = file.bytes;
  for (const Extent& extent : file.extents) {
    const std::uint64_t bytes = std::min<std::uint64_t>(left, kPackBytes);
    if (bytes == 0 || extent.length != bytes + overhead) return false;
    left -= bytes;
  }
  return left == 0 && IsPlainFileName(file.name);
}

bool IsWellFormed(const BackupIndex& index, std::size_t overhead) {
  for (const IndexShard& shard : index.shards) {
    if (shard.id >= kMaxShards || shard.depth > kMaxDepth) return false;
    std::vector<std::string_view> names;
    for (const IndexFile& file : shard.files) {
      if (!IsWellFormed(file, overhead)) return false;
      names.emplace_back(file.name);
    }
    std::ranges::sort(names);
    if (std::ranges::adjacent_find(names) != names.end()) return false;
  }
  return !index.shards.empty() && index.shards.size() <= kMaxShards;
}

// Like Get, but fails once the sequences need more than `budget` bytes of memory. An entry of 4
// bytes takes 72 when it is decoded, so the object's size alone is too weak a limit.
template <class T>
void GetWithin(Reader& reader, T& value, std::size_t& budget) {
  if constexpr (codec_detail::IsVector<T>::value) {
    const std::size_t count = reader.Count();
    budget -= std::min(budget, count * sizeof(typename T::value_type));
    if (budget == 0) return reader.Fail();
    value.resize(count);
    for (auto& item : value) GetWithin(reader, item, budget);
  } else if constexpr (HasFields<T>) {
    value.VisitFields([&](auto&... field) { (GetWithin(reader, field, budget), ...); });
  } else {
    Get(reader, value);
  }
}

Status CheckKeyId(const std::string& name, std::string_view found, const ObjectCipher& cipher) {
  if (found == cipher.KeyId()) return {};
  if (!cipher.encrypts()) {
    return Error(Errc::kUnauthorized, name + " is encrypted; add key_file=PATH to the URL");
  }
  const char* const what =
      found == ObjectCipher().KeyId() ? " is not encrypted" : " is encrypted with another key";
  return Error(Errc::kUnauthorized,
               name + what + "; check key_file. A new key needs a new location");
}

}  // namespace

std::string PackId::Name() const {
  return std::string(kPackFolder) + TextOf(upload) + '-' + std::to_string(number);
}

std::optional<PackId> PackId::FromName(std::string_view name) {
  if (!name.starts_with(kPackFolder)) return std::nullopt;
  std::string_view rest = name.substr(kPackFolder.size());
  PackId id;
  id.upload = TakeUploadId(rest);
  id.number = TakeNumber<std::uint32_t>(rest, rest.size(), 10);
  return id.Name() == name ? std::optional(id) : std::nullopt;
}

std::string BackupId::Name() const {
  const std::string reversed = std::to_string(kLastTimeMs - std::min(order_ms, kLastTimeMs));
  std::string name(kIndexFolder);
  if (generation > 0) {
    name += std::string(kGenerationMark) + ToHex64(~generation) + '-' + ToHex64(store) + '-';
  }
  name += std::string(kTimeDigits - reversed.size(), '0') + reversed + '-' + ToHex64(cluster) +
          '-' + TextOf(upload);
  if (time_ms != order_ms) name += '-' + std::to_string(time_ms);
  return name;
}

std::optional<BackupId> BackupId::FromName(std::string_view name) {
  if (!name.starts_with(kIndexFolder)) return std::nullopt;
  std::string_view rest = name.substr(kIndexFolder.size());
  BackupId id;
  if (rest.starts_with(kGenerationMark)) {
    rest.remove_prefix(kGenerationMark.size());
    id.generation = ~TakeHex64(rest);
    id.store = TakeHex64(rest);
  }
  id.order_ms = kLastTimeMs - TakeNumber<std::uint64_t>(rest, kTimeDigits, 10);
  id.cluster = TakeHex64(rest);
  if (id.generation == 0) id.store = id.cluster;
  id.upload = TakeUploadId(rest);
  id.time_ms = rest.empty() ? id.order_ms : TakeNumber<std::uint64_t>(rest, kTimeDigits, 10);
  // The last time leaves no room for a successor.
  const bool possible =
      id.time_ms <= id.order_ms && id.order_ms < kLastTimeMs && id.generation <= kMaxGeneration;
  return possible && id.Name() == name ? std::optional(id) : std::nullopt;
}

std::uint64_t BackupIndex::Bytes() const {
  std::uint64_t bytes = 0;
  for (const IndexShard& shard : shards) {
    for (const IndexFile& file : shard.files) bytes += file.bytes;
  }
  return bytes;
}

ObjectCipher::ObjectCipher(std::string key) : key_(std::move(key)) {
  DECREE_CHECK(key_.size() == crypto::kKeyBytes);
}

std::size_t ObjectCipher::overhead() const { return encrypts() ? crypto::kTagBytes : 0; }

std::string ObjectCipher::KeyId() const {
  if (!encrypts()) return std::string(kKeyIdBytes, '\0');
  return crypto::DeriveKey(key_, "decree backup key id").substr(0, kKeyIdBytes);
}

// Each object has its own key and is written once, so an offset is a unique nonce. It also makes a
// range worthless in any other place.
void ObjectCipher::Append(const std::string& name, std::string_view bytes,
                          std::string& object) const {
  if (!encrypts()) return void(object.append(bytes));
  crypto::Encrypt(crypto::DeriveKey(key_, "decree backup " + name), object.size(), bytes, object);
}

bool ObjectCipher::Decrypt(const std::string& name, std::uint64_t offset,
                           std::string& range) const {
  return !encrypts() ||
         crypto::Decrypt(crypto::DeriveKey(key_, "decree backup " + name), offset, range);
}

std::string FormatMark() {
  std::string object =
      std::string(kIndexMagic) + static_cast<char>(kIndexFormat) + ObjectCipher().KeyId();
  AppendHex64(object, Hash64(object));
  return object;
}

std::string EncodeIndex(const BackupIndex& index, const ObjectCipher& cipher) {
  const std::uint8_t format = index.id.generation == 0 ? kFirstIndexFormat : kIndexFormat;
  std::string object = std::string(kIndexMagic) + static_cast<char>(format) + cipher.KeyId();
  std::string body = Encode(index);
  if (format == kIndexFormat) {
    body += Encode(index.store.id) + Encode(index.store.generation) + Encode(index.store.settings) +
            Encode(index.reread_ms);
  }
  cipher.Append(index.id.Name(), body, object);
  AppendHex64(object, Hash64(object));
  return object;
}

// The checksum needs no key, so that damage is never reported as a wrong key or a newer format.
Result<BackupIndex> DecodeIndex(const BackupId& id, std::string_view object,
                                const ObjectCipher& cipher) {
  const std::string name = id.Name();
  const auto damaged = [&name](const char* how) { return Error(Errc::kCorruption, name + how); };
  if (object.size() < kIndexHeaderBytes + kHex64Digits) return damaged(" is truncated");
  if (!object.starts_with(kIndexMagic)) return damaged(" is not a Decree backup index");
  const std::string_view checked = object.substr(0, object.size() - kHex64Digits);
  if (object.substr(checked.size()) != ToHex64(Hash64(checked))) {
    return damaged(" is damaged or truncated: its checksum does not match");
  }
  const auto format = static_cast<std::uint8_t>(object[kIndexMagic.size()]);
  if (format < kFirstIndexFormat || format > kIndexFormat) {
    return UnknownFormat(name, format, kIndexFormat);
  }
  const std::string_view key_id = object.substr(kIndexMagic.size() + 1, kKeyIdBytes);
  if (const Status right = CheckKeyId(name, key_id, cipher); !right) return right.error();
  std::string body(checked.substr(kIndexHeaderBytes));
  if (!cipher.Decrypt(name, kIndexHeaderBytes, body)) {
    return damaged(" was changed or renamed: it fails authentication");
  }
  Reader reader(body);
  BackupIndex index;
  std::size_t budget = 2 * kMaxIndexBytes;
  GetWithin(reader, index, budget);
  if (budget == 0) return damaged(" has too many entries");
  index.store.id = index.id.cluster;
  index.reread_ms = index.upload_started_ms;
  if (format == kIndexFormat) {
    Get(reader, index.store.id);
    Get(reader, index.store.generation);
    Get(reader, index.store.settings);
    Get(reader, index.reread_ms);
  }
  index.id.store = index.store.id;
  index.id.generation = index.store.generation;
  if (!reader.done() || !IsWellFormed(index, cipher.overhead())) return damaged(" is malformed");
  if (index.id != id) return damaged(" holds the index of another backup");
  return index;
}

}  // namespace decree::bulk
