// Blocking calls of the admin API, and the fields of its answers. An absent field reads as empty.
#pragma once

#include <boost/json/value.hpp>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "decree/client.h"

namespace decree::bulk {

// A response with a status from 400 up becomes an error. A null `body` is left out.
Result<boost::json::value> CallAdmin(const Client& client, std::string_view method,
                                     const std::string& resource, const boost::json::value& body,
                                     std::chrono::milliseconds timeout);
Error ProblemToError(const AdminReply& reply);

const boost::json::value* FieldOf(const boost::json::value& object, std::string_view name);
std::string TextField(const boost::json::value& object, std::string_view name);
boost::json::array ArrayField(const boost::json::value& object, std::string_view name);

template <class Number = std::uint32_t>
Number NumberField(const boost::json::value& object, std::string_view name) {
  boost::system::error_code ignored;
  const boost::json::value* field = FieldOf(object, name);
  return field != nullptr ? field->to_number<Number>(ignored) : 0;
}

}  // namespace decree::bulk
