#include "kv/json/batch_json.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <cmath>
#include <optional>
#include <utility>
#include <vector>

#include "kv/api/limits.h"
#include "kv/api/range_check.h"
#include "kv/base/base64.h"
#include "kv/base/c_locale.h"
#include "kv/base/duration_text.h"

namespace decree {
namespace {

namespace json = boost::json;
using Operand = BatchOpTraits::Operand;
using Ttl = BatchOpTraits::Ttl;
using Conditions = BatchOpTraits::Conditions;

// The text is UTF-8, and is not cut inside a character.
std::string Excerpt(std::string_view text) {
  std::size_t cut = 200;
  if (text.size() <= cut) return std::string(text);
  while (cut > 0 && (static_cast<unsigned char>(text[cut]) & 0xC0) == 0x80) --cut;
  return std::string(text.substr(0, cut)) + "...";
}

Error Bad(std::string what) { return Error(Errc::kInvalidArgument, std::move(what)); }

std::string_view TextOf(const json::value& value) {
  const json::string* text = value.if_string();
  return text == nullptr ? std::string_view() : std::string_view(text->data(), text->size());
}

std::string Quoted(std::string_view name) { return std::string(1, '"').append(name) + '"'; }

struct Draft {
  std::string op;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::optional<std::string> token;
  std::optional<std::int64_t> delta;
  std::optional<std::uint64_t> if_version;
  bool if_absent = false;
  std::optional<std::uint64_t> ttl_ms;  // 0: "never"
  std::optional<std::uint64_t> ttl_if_new_ms;
};

Status SetBytes(std::string_view name, const json::value& value,
                std::optional<std::string>* bytes) {
  const std::string plain(name.substr(0, name.find('_')));
  if (*bytes) return Bad(Quoted(plain) + " and " + Quoted(plain + "_b64") + " cannot be combined");
  if (!value.is_string()) {
    return Bad(Quoted(name) + " must be a string, found " + JsonTypeName(value));
  }
  if (!name.ends_with("_b64")) return *bytes = std::string(TextOf(value)), Status();
  auto decoded = FromBase64(TextOf(value));
  if (!decoded) return Bad(Quoted(name) + " is not valid base64");
  *bytes = std::move(*decoded);
  return {};
}

// As versions are printed, in JSON and elsewhere.
Status SetVersion(const json::value& value, Draft* draft) {
  const std::string number =
      value.is_string() ? VersionInEtag(TextOf(value)) : json::serialize(value);
  Version version;
  const char* end = number.data() + number.size();
  const auto [at, bad] = std::from_chars(number.data(), end, version.value);
  if (bad != std::errc() || at != end) {
    return Bad("\"if_version\" must be a non-negative integer, found " + Excerpt(number));
  }
  draft->if_version = version.value;
  return {};
}

Status SetDuration(std::string_view name, const json::value& value,
                   std::optional<std::uint64_t>* duration_ms) {
  if (!value.is_string()) {
    return Bad(Quoted(name) + " must be a string such as \"30s\", found " + JsonTypeName(value));
  }
  const double ms = std::round(ParseMilliseconds(TextOf(value)).value_or(0));
  if (ms > static_cast<double>(kMaxTtlMs)) return Bad(Quoted(name) + " must be at most 36500d");
  if (ms < 1) {
    return Bad(Quoted(name) + " must be a duration such as \"30s\", found " +
               Excerpt(json::serialize(value)));
  }
  *duration_ms = static_cast<std::uint64_t>(ms);
  return {};
}

Status SetTtl(const json::value& value, Draft* draft) {
  if (TextOf(value) == "never") return draft->ttl_ms = 0, Status();
  if (TextOf(value) == "keep") return draft->ttl_ms = kKeepTtlMs, Status();
  return SetDuration("ttl", value, &draft->ttl_ms);
}

Status SetDelta(const json::value& value, Draft* draft) {
  draft->delta = value.is_int64() ? value.get_int64() : ParseCounter(TextOf(value));
  if (draft->delta) return {};
  if (value.is_double()) {
    return Bad("\"delta\" must be a signed 64-bit integer, without a decimal point or exponent");
  }
  return Bad("\"delta\" must be a signed 64-bit integer, found " + Excerpt(json::serialize(value)));
}

Status SetField(std::string_view name, const json::value& value, Draft* draft) {
  constexpr std::array<std::string_view, 11> kFields = {
      "op",        "key", "key_b64",    "value", "value_b64", "if_version",
      "if_absent", "ttl", "ttl_if_new", "delta", "token"};
  if (!std::ranges::contains(kFields, name)) return Bad("unknown field " + Quoted(Excerpt(name)));
  if (value.is_null()) return {};  // not set
  if (name == "op") return draft->op = AsciiLower(std::string(TextOf(value))), Status();
  if (name == "key" || name == "key_b64") return SetBytes(name, value, &draft->key);
  if (name == "value" || name == "value_b64") return SetBytes(name, value, &draft->value);
  if (name == "token") return SetBytes(name, value, &draft->token);
  if (name == "if_version") return SetVersion(value, draft);
  if (name == "ttl") return SetTtl(value, draft);
  if (name == "ttl_if_new") return SetDuration(name, value, &draft->ttl_if_new_ms);
  if (name == "delta") return SetDelta(value, draft);
  if (!value.is_bool()) {
    return Bad("\"if_absent\" must be true or false, found " + JsonTypeName(value));
  }
  draft->if_absent = value.get_bool();
  return {};
}

// Such as "put, add and touch".
template <class Predicate>
std::string NamesOf(const Predicate& selects, std::string_view conjunction = " and ") {
  std::vector<std::string_view> names;
  for (const BatchOpTraits& op : kBatchOps) {
    if (selects(op)) names.push_back(op.name);
  }
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) text += i + 1 == names.size() ? conjunction : ", ";
    text += names[i];
  }
  return text;
}

Status CheckOperand(const BatchOpTraits& op, Operand operand, std::string_view field, bool given) {
  if ((op.operand == operand) == given) return {};
  if (!given) return Bad(std::string(op.name) + " requires a " + Quoted(field));
  return Bad(Quoted(field) + " is only valid for " +
             NamesOf([operand](const BatchOpTraits& other) { return other.operand == operand; }));
}

Status CheckTtl(const BatchOpTraits& op, std::optional<std::uint64_t> ttl_ms) {
  if (op.ttl == Ttl::kRequired) {
    return ttl_ms ? Status() : Bad(std::string(op.name) + " requires a \"ttl\"");
  }
  if (!ttl_ms) return {};
  if (op.ttl == Ttl::kNone) {
    return Bad("\"ttl\" is only valid for " +
               NamesOf([](const BatchOpTraits& other) { return other.ttl != Ttl::kNone; }));
  }
  if (*ttl_ms != 0) return {};
  return Bad("the ttl \"never\" is only valid for " +
             NamesOf([](const BatchOpTraits& other) { return other.ttl == Ttl::kRequired; }));
}

Status CheckConditions(const BatchOpTraits& op, const Draft& draft) {
  const std::string name(op.name);
  if (op.conditions == Conditions::kRequired && draft.if_absent == draft.if_version.has_value()) {
    return Bad(name + R"( requires exactly one of "if_version" and "if_absent")");
  }
  if (op.conditions == Conditions::kNone && (draft.if_absent || draft.if_version)) {
    return Bad(name + " does not accept a condition; add a check of the same key");
  }
  if (op.conditions == Conditions::kVersion && draft.if_absent) {
    return Bad(name + R"( does not accept "if_absent"; use "if_version")");
  }
  if (!draft.if_absent || !draft.if_version) return {};
  return Bad(R"("if_version" and "if_absent" cannot be combined)");
}

Result<BatchOp> ParseOp(const json::value& value, UnknownNulls unknown_nulls) {
  if (!value.is_object()) return Bad("expected a JSON object, found " + JsonTypeName(value));
  Draft draft;
  for (const json::key_value_pair& field : value.get_object()) {
    if (field.value().is_null() && unknown_nulls == UnknownNulls::kIgnore) continue;
    const Status set = SetField({field.key().data(), field.key().size()}, field.value(), &draft);
    if (!set) return set.error();
  }
  const BatchOpTraits* traits = FindBatchOp(draft.op);
  const bool is_range = traits != nullptr && IsRange(traits->kind);
  if (!draft.key && !is_range && !draft.token) return Bad("missing field \"key\"");
  if (draft.key && is_range) return Bad(draft.op + " does not accept a \"key\"");
  if (traits == nullptr) {
    return Bad("\"op\" must be " + NamesOf([](const BatchOpTraits&) { return true; }, " or ") +
               ", found " + Quoted(Excerpt(draft.op)));
  }
  BatchOp op{.kind = traits->kind,
             .key = std::move(draft.key).value_or(""),
             .ttl_ms = draft.ttl_ms.value_or(0)};
  for (const Status& checked :
       {CheckOperand(*traits, Operand::kValue, "value", draft.value.has_value()),
        CheckOperand(*traits, Operand::kDelta, "delta", draft.delta.has_value()),
        CheckOperand(*traits, Operand::kRange, "token", draft.token.has_value()),
        CheckConditions(*traits, draft), CheckTtl(*traits, draft.ttl_ms)}) {
    if (!checked) return checked.error();
  }
  if (draft.ttl_if_new_ms) {
    if (op.kind != BatchOpKind::kAdd) return Bad(R"("ttl_if_new" is only valid for add)");
    if (draft.ttl_ms) return Bad(R"("ttl" and "ttl_if_new" cannot be combined)");
    op.ttl_ms = *draft.ttl_if_new_ms | kTtlIfNewBit;
  }
  if (draft.token) return txn::ParseRangeToken(*draft.token);
  op.value = draft.delta ? std::to_string(*draft.delta) : std::move(draft.value).value_or("");
  if (draft.if_absent) op.condition.kind = ConditionKind::kAbsent;
  if (draft.if_version) op.condition = {ConditionKind::kVersionIs, *draft.if_version, {}};
  return op;
}

}  // namespace

std::string JsonTypeName(const json::value& value) {
  if (value.is_string()) return "a string";
  if (value.is_number()) return "a number";
  if (value.is_bool()) return "a boolean";
  if (value.is_array()) return "an array";
  return value.is_object() ? "an object" : "null";
}

Result<BatchOp> ParseBatchOp(const json::value& value, std::size_t index,
                             UnknownNulls unknown_nulls) {
  Result<BatchOp> op = ParseOp(value, unknown_nulls);
  if (op) return op;
  return Bad("operation " + std::to_string(index) + ": " + op.error().detail());
}

}  // namespace decree
