#include "decree/result.h"

#include <array>
#include <boost/throw_exception.hpp>
#include <ostream>

namespace decree {
namespace {

// Indexed by code: the `code` field of problem+json, so a name never changes.
constexpr std::array<std::string_view, static_cast<std::size_t>(kMaxErrc) + 1> kNames = {
    "ok",
    "not_found",
    "precondition_failed",
    "unavailable",
    "outcome_unknown",
    "deadline_exceeded",
    "too_large",
    "invalid_argument",
    "session_expired",
    "shutting_down",
    "conflict",
    "busy",
    "impossible",
    "corruption",
    "io",
    "no_space",
    "wrong_cluster",
    "locked",
    "not_leader",
    "stale_map",
    "cancelled",
    "unauthorized",
    "snapshot_expired",
};
static_assert(!kNames.back().empty(), "every code needs a name");

class ConditionCategory final : public boost::system::error_category {
 public:
  constexpr ConditionCategory() : error_category(0xD3C7EE5A11E77E58ull) {}
  const char* name() const noexcept override { return "decree condition"; }
  std::string message(int value) const override {
    return value == static_cast<int>(ErrcCondition::kRetryable) ? "retryable" : "maybe applied";
  }
};

const boost::system::error_category& Conditions() {
  static const ConditionCategory category;
  return category;
}

class Category final : public boost::system::error_category {
 public:
  // A fixed id keeps categories of two copies of the library (shared objects) equal.
  constexpr Category() : error_category(0xD3C7EE5A11E77E57ull) {}
  const char* name() const noexcept override { return "decree"; }
  std::string message(int value) const override {
    return std::string(ErrcName(static_cast<Errc>(value)));
  }
  boost::system::error_condition default_error_condition(int value) const noexcept override {
    using namespace boost::system::errc;
    switch (static_cast<Errc>(value)) {
      case Errc::kCancelled:
        return make_error_condition(operation_canceled);
      case Errc::kDeadlineExceeded:
        return make_error_condition(timed_out);
      case Errc::kNoSpace:
        return make_error_condition(no_space_on_device);
      case Errc::kUnauthorized:
        return make_error_condition(permission_denied);
      default:
        return {value, *this};
    }
  }
  bool equivalent(int value,
                  const boost::system::error_condition& condition) const noexcept override {
    if (condition.category() != Conditions()) return error_category::equivalent(value, condition);
    return Error(static_cast<Errc>(value)) == static_cast<ErrcCondition>(condition.value());
  }
};

}  // namespace

std::string_view ErrcName(Errc code) {
  const auto index = static_cast<std::size_t>(code);
  return index < kNames.size() ? kNames[index] : std::string_view("unknown_code");
}

bool IsRetryable(Errc code) {
  switch (code) {
    case Errc::kUnavailable:
    case Errc::kDeadlineExceeded:
    case Errc::kBusy:
    case Errc::kNotLeader:
    case Errc::kStaleMap:
    case Errc::kShuttingDown:
      return true;
    default:
      return false;
  }
}

bool MaybeApplied(Errc code) { return code == Errc::kOk || code == Errc::kOutcomeUnknown; }

const boost::system::error_category& DecreeCategory() {
  static const Category category;
  return category;
}

boost::system::error_code make_error_code(Errc code) {
  return {static_cast<int>(code), DecreeCategory()};
}

boost::system::error_condition make_error_condition(ErrcCondition condition) {
  return {static_cast<int>(condition), Conditions()};
}

std::string Error::ToString() const {
  std::string text(ErrcName(code_));
  if (!detail_.empty()) text += ": " + detail_;
  return text;
}

std::ostream& operator<<(std::ostream& out, const Error& error) { return out << error.ToString(); }

void throw_exception_from_error(const Error& error, const boost::source_location& where) {
  using boost::system::system_error;
  const auto code = make_error_code(error.code());
  const bool plain = error.detail().empty();
  boost::throw_exception(plain ? system_error(code) : system_error(code, error.detail()), where);
}

}  // namespace decree
