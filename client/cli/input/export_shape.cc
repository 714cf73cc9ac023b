#include "client/cli/input/export_shape.h"

#include <algorithm>

namespace decree::cli::input {
namespace {

bool IsExportLine(std::string_view line, bool whole) {
  std::size_t tabs = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    if (line[i] == '\r' || (line[i] == '\t' && (i == 0 || ++tabs > 1))) return false;
    if (line[i] != '\\') continue;
    if (++i == line.size()) return !whole;
    if (std::string_view(R"(tnr\=+-@")").find(line[i]) == std::string_view::npos) return false;
  }
  return tabs == 1;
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

}  // namespace decree::cli::input
