#include "bench/cluster/results/report_fields.h"

namespace decree::cli {

const json::value& At(const json::value& object, std::string_view name) {
  static const json::value none;
  const json::object* fields = object.if_object();
  const json::value* field = fields != nullptr ? fields->if_contains(name) : nullptr;
  return field != nullptr ? *field : none;
}

double Number(const json::value& object, std::string_view name) {
  const json::value& field = At(object, name);
  return field.is_number() ? field.to_number<double>() : 0;
}

const json::array& List(const json::value& object, std::string_view name) {
  static const json::array none;
  const json::array* list = At(object, name).if_array();
  return list != nullptr ? *list : none;
}

std::string Field(const json::value& object, std::string_view name) {
  const json::value& field = At(object, name);
  if (field.is_null()) return "-";
  if (field.is_string()) return CellText(std::string(field.get_string()));
  return field.is_double() ? CellText(field.get_double()) : json::serialize(field);
}

}  // namespace decree::cli
