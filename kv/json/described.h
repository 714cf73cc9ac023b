// JSON from and to structs that have BOOST_DESCRIBE_STRUCT, by the names of their members.
//
// Nodes of different releases run together during an upgrade. So reading ignores an unknown field,
// and leaves a missing or null one at its default. Boost 1.81's value_to refuses both.
#pragma once

#include <boost/describe/members.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <boost/mp11/algorithm.hpp>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "decree/result.h"
#include "kv/base/ids.h"

namespace decree {

// A member that is left out if it is empty. An empty std::optional is written as null.
template <class T>
struct Omittable : std::optional<T> {
  using std::optional<T>::optional;
  // NOLINTNEXTLINE(google-explicit-constructor): both hold the same values
  Omittable(const std::optional<T>& value) : std::optional<T>(value) {}
  Omittable() = default;
};

// "on" or "off"
struct OnOff {
  bool on = false;
};

template <class T>
boost::json::value ToJson(const T& value);
// False if a value has another type than its member.
template <class T>
bool ReadJson(const boost::json::value& json, T& into);

namespace described {

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool kIs<Template<Arguments...>, Template> = true;

template <class T>
using MembersOf = boost::describe::describe_members<T, boost::describe::mod_public |
                                                           boost::describe::mod_inherited>;

template <class T>
boost::json::object WriteMembers(const T& value) {
  boost::json::object object(boost::mp11::mp_size<MembersOf<T>>::value);
  boost::mp11::mp_for_each<MembersOf<T>>([&](auto member) {
    const auto& field = value.*member.pointer;
    if constexpr (kIs<std::remove_cvref_t<decltype(field)>, Omittable>) {
      if (!field) return;
    }
    object.emplace(member.name, ToJson(field));
  });
  return object;
}

template <class T>
bool ReadMembers(const boost::json::object& object, T& into) {
  bool fits = true;
  boost::mp11::mp_for_each<MembersOf<T>>([&](auto member) {
    const boost::json::value* field = object.if_contains(member.name);
    fits = fits && (field == nullptr || ReadJson(*field, into.*member.pointer));
  });
  return fits;
}

template <class T>
bool ReadNumber(const boost::json::value& json, T& into) {
  boost::system::error_code error;
  into = json.to_number<T>(error);
  return !error;
}

}  // namespace described

template <class T>
boost::json::value ToJson(const T& value) {
  using described::kIs;
  if constexpr (std::is_arithmetic_v<T> || std::is_same_v<T, std::string> ||
                std::is_same_v<T, boost::json::object>) {
    return boost::json::value(value);
  } else if constexpr (std::is_same_v<T, OnOff>) {
    return value.on ? "on" : "off";
  } else if constexpr (std::is_same_v<T, ShardId>) {
    return value == kPlacementShard ? boost::json::value("placement") : ToJson(value.value);
  } else if constexpr (kIs<T, std::optional> || kIs<T, Omittable>) {
    return value ? ToJson(*value) : boost::json::value();
  } else if constexpr (kIs<T, std::variant>) {
    return std::visit([](const auto& held) { return ToJson(held); }, value);
  } else if constexpr (kIs<T, std::vector>) {
    boost::json::array array;
    array.reserve(value.size());
    for (const auto& element : value) array.push_back(ToJson(element));
    return array;
  } else if constexpr (kIs<T, std::map>) {
    boost::json::object object;
    for (const auto& [name, element] : value) object.emplace(name, ToJson(element));
    return object;
  } else {
    return described::WriteMembers(value);
  }
}

template <class T>
bool ReadJson(const boost::json::value& json, T& into) {
  using described::kIs;
  if (json.is_null()) return true;
  if constexpr (std::is_same_v<T, bool>) {
    into = json == true;
    return json.is_bool();
  } else if constexpr (std::is_arithmetic_v<T>) {
    return described::ReadNumber(json, into);
  } else if constexpr (std::is_same_v<T, std::string>) {
    if (json.is_string()) into = std::string_view(json.get_string());
    return json.is_string();
  } else if constexpr (std::is_same_v<T, OnOff>) {
    into.on = json == "on";
    return into.on || json == "off";
  } else if constexpr (std::is_same_v<T, ShardId>) {
    into = kPlacementShard;
    return json == "placement" || described::ReadNumber(json, into.value);
  } else if constexpr (kIs<T, std::optional> || kIs<T, Omittable>) {
    return ReadJson(json, into.emplace());
  } else if constexpr (kIs<T, std::vector>) {
    if (!json.is_array()) return false;
    for (const boost::json::value& element : json.get_array()) {
      if (!ReadJson(element, into.emplace_back())) return false;
    }
    return true;
  } else if constexpr (kIs<T, std::map>) {
    if (!json.is_object()) return false;
    for (const auto& [name, element] : json.get_object()) {
      if (!ReadJson(element, into[std::string(name)])) return false;
    }
    return true;
  } else {
    return json.is_object() && described::ReadMembers(json.get_object(), into);
  }
}

// With the JSON that it was read from, which may have further fields.
template <class T>
struct Parsed : T {
  boost::json::value json;
};

template <class T>
Result<Parsed<T>> ParseJson(std::string_view text) {
  boost::system::error_code malformed;
  Parsed<T> parsed;
  parsed.json = boost::json::parse(text, malformed);
  if (!malformed && parsed.json.is_object() && ReadJson<T>(parsed.json, parsed)) return parsed;
  constexpr std::size_t kExcerptBytes = 200;
  return Error(Errc::kCorruption, "the response is not the expected JSON: " +
                                      std::string(text.substr(0, kExcerptBytes)));
}

}  // namespace decree
