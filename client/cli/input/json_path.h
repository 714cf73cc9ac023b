// Selects a field of a JSON record by its name, or by a path such as Item.id.S.
#pragma once

#include <optional>
#include <string_view>

#include "client/cli/input/json_splitter.h"

namespace decree::cli::input {

inline constexpr std::string_view kWholeRecord = ".";  // the path of the record itself

// The field with this name or, failing that, with this name in another letter case; or null.
const JsonField* FindField(const JsonItem& item, std::string_view name);

// A field of the record, or something nested in one.
class JsonSelection {
 public:
  JsonSelection() = default;
  explicit JsonSelection(const JsonField* top) : top_(top) {}
  // A name may contain dots itself, and the path may start with one, as in jq.
  JsonSelection(const JsonItem& item, std::string_view path);

  const JsonField* field() const { return nested_ ? &*nested_ : top_; }  // null: not found
  const JsonField* top() const { return top_; }  // the record's field that holds it

  // Replaces a typed scalar of DynamoDB or MongoDB, such as {"S":"a"} or {"$oid":"..."}, by it.
  void UnwrapScalar();

 private:
  const JsonField* top_ = nullptr;
  std::optional<JsonField> nested_;
};

}  // namespace decree::cli::input
