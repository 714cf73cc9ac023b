#include "client/backup/directory/backup_manifest.h"

#include <algorithm>
#include <charconv>
#include <locale>
#include <sstream>

#include "kv/base/base64.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"
#include "kv/base/unknown_format.h"
#include "kv/engine/row_cut.h"
#include "kv/fs/staged_file.h"

namespace decree::backup {
namespace {

constexpr std::string_view kHead = "decree backup\nformat ";
constexpr std::string_view kCheck = "check ";
// A release that does not know the file UNDO would restore a later state, so it must refuse it.
constexpr std::uint64_t kFirstFormat = 1;
constexpr std::uint64_t kFormatWithUndo = 2;
constexpr std::uint64_t kPartialFormat = 3;  // no release may take it for a whole backup
constexpr std::uint64_t kSplitFormat = 4;    // the files also have rows of other shards
constexpr std::uint64_t kStoreFormat = 5;    // a restore must not drop the store's settings
constexpr std::string_view kNoBytes = "-";
constexpr std::size_t kDigits = 16;

Error Damaged(const std::string& what) { return Error(Errc::kCorruption, "the manifest " + what); }

bool ParseHex(std::string_view text, std::uint64_t* number) {
  if (text.size() != kDigits) return false;
  const char* end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, *number, 16);
  return error == std::errc() && at == end;
}

// Reads words, and fails for good at the first that is not what has to stand there.
class Words {
 public:
  explicit Words(std::string_view text) : in_(std::string(text)) {
    in_.imbue(std::locale::classic());
  }
  bool ok() const { return ok_; }
  bool Next(std::string* word) { return static_cast<bool>(in_ >> *word); }

  Words& Name(std::string_view name) {
    std::string word;
    ok_ = ok_ && Next(&word) && word == name;
    return *this;
  }
  template <class Unsigned>
  Words& Number(Unsigned* number) {
    ok_ = ok_ && in_ >> *number;
    return *this;
  }
  Words& Hex(std::uint64_t* number) {
    std::string word;
    ok_ = ok_ && Next(&word) && ParseHex(word, number);
    return *this;
  }
  Words& Bytes(std::string* bytes) {
    std::string word;
    ok_ = ok_ && Next(&word);
    const std::optional<std::string> decoded = word == kNoBytes ? "" : FromBase64(word);
    ok_ = ok_ && decoded;
    *bytes = decoded.value_or("");
    return *this;
  }
  Words& Totals(std::string_view name, RecordTotals* totals) {
    std::string digest;
    Name(name).Number(&totals->records);
    ok_ = ok_ && Next(&digest) && digest.size() == 2 * kDigits &&
          ParseHex(digest.substr(0, kDigits), &totals->high) &&
          ParseHex(digest.substr(kDigits), &totals->low);
    return *this;
  }
  Words& Shards(std::string_view name, std::uint32_t limit, std::set<std::uint32_t>* shards) {
    std::uint32_t count = 0;
    Name(name).Number(&count);
    for (std::uint32_t shard = 0; ok_ && shards->size() < count;) {
      ok_ = Number(&shard).ok() && shard < limit && shards->insert(shard).second;
    }
    return *this;
  }
  Words& File(BackupFile* file) {
    std::uint64_t checksum = 0;
    ok_ = ok_ && Next(&file->name) && store::CheckStagedAppend(file->name, 0, 0);
    Number(&file->bytes).Hex(&checksum);
    file->checksum = ToHex64(checksum);
    return *this;
  }

 private:
  std::istringstream in_;
  bool ok_ = true;
};

// What stands before the line of the check, if that is right.
Result<std::string_view> Checked(std::string_view text) {
  const std::size_t line = kCheck.size() + kDigits + 1;
  if (text.ends_with("\r\n")) {
    return Damaged("has CRLF line endings; copy the backup again without converting text");
  }
  if (text.size() < line || text.back() != '\n') return Damaged("is truncated");
  const std::string_view body = text.substr(0, text.size() - line);
  const std::string_view last = text.substr(body.size());
  std::uint64_t check = 0;
  if (!last.starts_with(kCheck) || !ParseHex(last.substr(kCheck.size(), kDigits), &check)) {
    return Damaged("is truncated");
  }
  if (check != Hash64(body)) return Damaged("does not match its checksum");
  return body;
}

// The earliest that can hold the manifest, so that as many releases as possible read it.
std::uint64_t FormatOf(const BackupManifest& manifest) {
  const auto& [id, generation, settings] = manifest.store;
  if ((id != 0 && id != manifest.cluster) || generation != 0 || !settings.empty())
    return kStoreFormat;
  const auto has_split = [](const BackupShard& shard) { return shard.range.depth != 0; };
  if (std::ranges::any_of(manifest.shards, has_split)) return kSplitFormat;
  if (!manifest.gaps.empty()) return kPartialFormat;
  const auto has_undo = [](const BackupShard& shard) {
    return std::ranges::count(shard.files, store::kUndoFile, &BackupFile::name) != 0;
  };
  return std::ranges::any_of(manifest.shards, has_undo) ? kFormatWithUndo : kFirstFormat;
}

}  // namespace

std::string ShardDirectory(const std::string& backup, std::uint32_t shard) {
  return backup + "/shard-" + std::to_string(shard);
}

std::string ToText(const BackupManifest& manifest) {
  std::ostringstream out;
  out.imbue(std::locale::classic());
  const std::uint64_t format = FormatOf(manifest);
  out << kHead << format << "\ncluster " << ToHex64(manifest.cluster) << "\nbegun "
      << manifest.begun_ms;
  if (format >= kStoreFormat) {
    const auto& [id, generation, settings] = manifest.store;
    out << "\nstore " << ToHex64(id != 0 ? id : manifest.cluster) << " generation " << generation;
    out << "\nsettings " << (settings.empty() ? std::string(kNoBytes) : ToBase64(settings));
  }
  out << "\nshards " << manifest.shards.size() << '\n';
  const auto list = [&out](const char* name, const std::set<std::uint32_t>& shards) {
    out << name << ' ' << shards.size();
    for (const std::uint32_t shard : shards) out << ' ' << shard;
    out << '\n';
  };
  if (format >= kPartialFormat) {
    list("stale", manifest.gaps.stale);
    list("missing", manifest.gaps.missing);
  }
  const auto totals = [&out](const char* name, const RecordTotals& of) {
    out << ' ' << name << ' ' << of.records << ' ' << of.Digest();
  };
  for (const BackupShard& shard : manifest.shards) {
    out << "shard " << shard.shard;
    if (format >= kSplitFormat) out << " id " << shard.range.id << " depth " << shard.range.depth;
    out << " slot " << shard.slot << " node " << shard.node;
    totals("lasting", shard.lasting);
    totals("expiring", shard.expiring);
    out << " files " << shard.files.size() << '\n';
    for (const BackupFile& file : shard.files) {
      out << "file " << file.name << ' ' << file.bytes << ' ' << file.checksum << '\n';
    }
  }
  const std::string body = out.str();
  return body + std::string(kCheck) + ToHex64(Hash64(body)) + "\n";
}

Result<BackupManifest> FromText(std::string_view text) {
  const Result<std::string_view> body = Checked(text);
  if (!body) return body.error();
  if (!body->starts_with(kHead)) return Damaged("does not have a Decree backup header");
  Words words(body->substr(kHead.size()));
  std::uint64_t format = 0;
  if (words.Number(&format).ok() && (format < kFirstFormat || format > kStoreFormat)) {
    return UnknownFormat("the backup", format, kStoreFormat);
  }
  BackupManifest manifest;
  std::uint32_t shards = 0;
  words.Name("cluster").Hex(&manifest.cluster).Name("begun").Number(&manifest.begun_ms);
  manifest.store.id = manifest.cluster;
  if (format >= kStoreFormat) {
    words.Name("store")
        .Hex(&manifest.store.id)
        .Name("generation")
        .Number(&manifest.store.generation);
    words.Name("settings").Bytes(&manifest.store.settings);
  }
  words.Name("shards").Number(&shards);
  if (format >= kPartialFormat) {
    words.Shards("stale", shards, &manifest.gaps.stale);
    words.Shards("missing", shards, &manifest.gaps.missing);
  }
  for (std::uint32_t i = 0; i < shards && words.ok(); ++i) {
    BackupShard shard;
    std::size_t files = 0;
    words.Name("shard").Number(&shard.shard);
    shard.range.id = shard.shard;
    if (format >= kSplitFormat) {
      words.Name("id").Number(&shard.range.id).Name("depth").Number(&shard.range.depth);
    }
    words.Name("slot").Number(&shard.slot).Name("node").Number(&shard.node);
    words.Totals("lasting", &shard.lasting).Totals("expiring", &shard.expiring);
    words.Name("files").Number(&files);
    for (std::size_t file = 0; file < files && words.ok(); ++file) {
      words.Name("file").File(&shard.files.emplace_back());
    }
    if (shard.shard != i) return Damaged("lists shards out of order");
    manifest.shards.push_back(std::move(shard));
  }
  std::string more;
  if (!words.ok() || words.Next(&more)) return Damaged("is malformed");
  return manifest;
}

}  // namespace decree::backup
