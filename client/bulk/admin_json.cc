#include "client/bulk/admin_json.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace decree::bulk {

namespace json = boost::json;

const json::value* FieldOf(const json::value& object, std::string_view name) {
  return object.is_object() ? object.get_object().if_contains(name) : nullptr;
}

std::string TextField(const json::value& object, std::string_view name) {
  const json::value* field = FieldOf(object, name);
  return field != nullptr && field->is_string() ? std::string(field->get_string()) : std::string();
}

json::array ArrayField(const json::value& object, std::string_view name) {
  const json::value* field = FieldOf(object, name);
  return field != nullptr && field->is_array() ? field->get_array() : json::array();
}

// problem+json: `code` is from the common vocabulary, `detail` (or `title`) is for people.
Error ProblemToError(const AdminReply& reply) {
  boost::system::error_code ignored;
  const json::value body = json::parse(reply.body, ignored);
  const std::string name = TextField(body, "code");
  std::string detail = TextField(body, "detail");
  if (detail.empty()) detail = TextField(body, "title");
  for (int i = 0; i <= static_cast<int>(kMaxErrc); ++i) {
    if (ErrcName(static_cast<Errc>(i)) == name) return {static_cast<Errc>(i), detail};
  }
  return {Errc::kIo, "status " + std::to_string(reply.status) + ": " + detail};
}

Result<json::value> CallAdmin(const Client& client, std::string_view method,
                              const std::string& resource, const json::value& body,
                              std::chrono::milliseconds timeout) {
  const Result<AdminReply> reply = client.Admin(
      method, "/v1/admin/" + resource, body.is_null() ? "" : json::serialize(body), timeout);
  if (!reply) return reply.error();
  if (reply->status >= 400) return ProblemToError(*reply);
  boost::system::error_code malformed;
  json::value answer = json::parse(reply->body, malformed);
  if (malformed) return Error(Errc::kCorruption, "the response is not JSON: " + resource);
  return answer;
}

}  // namespace decree::bulk
