#include "client/cli/input/export_shape.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/input/file_type.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/input/table_header.h"
#include "client/cli/input/tsv_escapes.h"
#include "kv/api/shard_map.h"
#include "kv/base/shard_range.h"

namespace decree::cli::input {
namespace {

bool IsExportLine(std::string_view line, bool whole) {
  std::size_t tabs = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    if (line[i] == '\r' || (line[i] == '\t' && (i == 0 || ++tabs > 1))) return false;
    if (line[i] != '\\') continue;
    if (++i == line.size()) return !whole;
    if (std::string_view("tnr\\").find(line[i]) == std::string_view::npos) return false;
  }
  return tabs == 1;
}

std::vector<std::string> LeadingKeys(std::string_view content) {
  constexpr std::size_t kInspectedKeys = 10'000;
  std::vector<std::string> keys;
  for (std::size_t end = content.find('\n');
       end != std::string_view::npos && keys.size() < kInspectedKeys; end = content.find('\n')) {
    std::string key(content.substr(0, std::min(end, content.find('\t'))));
    if (!key.empty() && DecodeEscapes(key)) keys.push_back(std::move(key));
    content.remove_prefix(end + 1);
  }
  return keys;
}

// An export is ordered by shard and then by key. A few keys can be in that order by chance, and
// any program can sort them.
bool IsOrderedByShard(const std::vector<std::string>& keys) {
  constexpr std::size_t kConclusiveKeys = 8;
  if (keys.size() < kConclusiveKeys || std::ranges::is_sorted(keys)) return false;
  for (std::uint32_t shards = 2; shards <= kMaxShards; shards *= 2) {
    const auto place = [shards](const std::string& key) {
      return std::pair(ShardOf(key, shards).value, std::string_view(key));
    };
    if (std::ranges::is_sorted(keys, {}, place)) return true;
  }
  return false;
}

}  // namespace

bool HasExportShape(std::string_view content, bool complete) {
  bool any = false;
  while (!content.empty()) {
    const std::string_view line = content.substr(0, content.find('\n'));
    const bool whole = complete || line.size() < content.size();
    if (!whole && any) break;
    if (!line.empty() && !IsExportLine(line, whole)) return false;
    any = any || !line.empty();
    content.remove_prefix(std::min(line.size() + 1, content.size()));
  }
  return any;
}

bool RespellsKeyAndValue(std::string_view line) {
  const std::size_t tab = line.find('\t');
  if (tab == std::string_view::npos || line == "key\tvalue") return false;
  const std::size_t start = line.starts_with('#') ? 1 : 0;
  const std::string first(BareName(NormalizeName(line.substr(start, tab - start))));
  const std::string second(BareName(NormalizeName(line.substr(tab + 1))));
  return (first == "key" && second == "value") || (first == "value" && second == "key");
}

bool StartsWithHeader(std::string_view content) {
  const std::string_view line = content.substr(0, content.find('\n'));
  return RespellsKeyAndValue(line) && !Trim(content.substr(line.size())).empty() &&
         IsPlainText(content.substr(0, content.rfind('\n'))) &&
         !IsOrderedByShard(LeadingKeys(content));
}

}  // namespace decree::cli::input
