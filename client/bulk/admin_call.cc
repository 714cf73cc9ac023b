#include "client/bulk/admin_call.h"

#include <boost/json/serialize.hpp>

namespace decree::bulk {

admin::Problem ProblemOf(const AdminReply& reply) {
  const auto parsed = ParseJson<admin::Problem>(reply.body);
  admin::Problem problem = parsed ? static_cast<const admin::Problem&>(*parsed) : admin::Problem();
  if (problem.detail.empty()) problem.detail = problem.title.empty() ? reply.body : problem.title;
  return problem;
}

Error ProblemToError(const AdminReply& reply) {
  const admin::Problem problem = ProblemOf(reply);
  for (int i = 0; i <= static_cast<int>(kMaxErrc); ++i) {
    const auto code = static_cast<Errc>(i);
    if (ErrcName(code) == problem.code) return {code, problem.detail};
  }
  return {Errc::kIo, "status " + std::to_string(reply.status) + ": " + problem.detail};
}

Result<AdminReply> SendAdmin(const Client& client, std::string_view method,
                             const std::string& resource, const boost::json::value& body,
                             std::chrono::milliseconds timeout) {
  return client.Admin(method, "/v1/admin/" + resource,
                      body.is_null() ? "" : boost::json::serialize(body), timeout);
}

}  // namespace decree::bulk
