#include "client/cli/input/json_path.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/cli/input/record_fields.h"

namespace decree::cli::input {
namespace {

// Detection also passes an object that the end of the sample has cut off.
JsonItem MembersOf(const JsonField& object) {
  JsonSplitter splitter(JsonLayout::kValues);
  if (object.kind != JsonKind::kObject || !splitter.Write(object.text, 1)) return {};
  if (splitter.items().empty()) return splitter.unfinished();
  return std::move(splitter.items().front());
}

}  // namespace

const JsonField* FindField(const JsonItem& item, std::string_view name) {
  const JsonField* found = nullptr;
  for (const JsonField& field : item.fields) {
    if (field.name == name || (found == nullptr && EqualIgnoringCase(field.name, name))) {
      found = &field;
    }
  }
  return found;
}

JsonSelection::JsonSelection(const JsonItem& item, std::string_view path)
    : top_(FindField(item, path)) {
  if (top_ != nullptr) return;
  if (path == kWholeRecord) {
    nested_ = JsonField{std::string(path), JsonKind::kObject, CompactJson(item)};
    return;
  }
  if (path.starts_with('.')) {
    path.remove_prefix(1);
    top_ = FindField(item, path);
  }
  for (std::size_t dot = path.find('.'); top_ == nullptr && dot != std::string_view::npos;
       dot = path.find('.', dot + 1)) {
    const JsonField* parent = FindField(item, path.substr(0, dot));
    if (parent == nullptr || parent->kind != JsonKind::kObject) continue;
    const JsonItem members = MembersOf(*parent);
    const JsonSelection inner(members, path.substr(dot + 1));
    if (inner.field() == nullptr) continue;
    top_ = parent;
    nested_ = *inner.field();
  }
}

void JsonSelection::UnwrapScalar() {
  constexpr std::array<std::string_view, 6> kTypes = {"S",     "N",          "$oid",
                                                      "$uuid", "$numberInt", "$numberLong"};
  if (field() == nullptr || field()->kind != JsonKind::kObject) return;
  JsonItem members = MembersOf(*field());
  if (members.fields.size() == 1 && std::ranges::count(kTypes, members.fields.front().name) > 0) {
    nested_ = std::move(members.fields.front());
  }
}

}  // namespace decree::cli::input
