// Blocking calls of the admin API, with typed answers.
#pragma once

#include <boost/json/value.hpp>
#include <chrono>
#include <string>
#include <string_view>

#include "decree/client.h"
#include "kv/json/admin_cluster.h"

namespace decree::bulk {

// The problem+json of a status from 400 up. Another body becomes its `detail`.
admin::Problem ProblemOf(const AdminReply& reply);
Error ProblemToError(const AdminReply& reply);

// A response with a status from 400 up becomes an error.
template <class Resource>
Result<Parsed<Resource>> ParseAnswer(const Result<AdminReply>& reply) {
  if (!reply) return reply.error();
  if (reply->status >= 400) return ProblemToError(*reply);
  return ParseJson<Resource>(reply->body);
}

// `resource` follows /v1/admin/. A null `body` is left out.
Result<AdminReply> SendAdmin(const Client& client, std::string_view method,
                             const std::string& resource, const boost::json::value& body,
                             std::chrono::milliseconds timeout);

// A `timeout` of 0 is the client's.
template <class Resource = admin::Accepted>
Result<Parsed<Resource>> CallAdmin(const Client& client, std::string_view method,
                                   const std::string& resource,
                                   const boost::json::value& body = nullptr,
                                   std::chrono::milliseconds timeout = {}) {
  return ParseAnswer<Resource>(SendAdmin(client, method, resource, body, timeout));
}

}  // namespace decree::bulk
