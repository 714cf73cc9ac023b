#include "client/cli/input/json_records.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/cli/input/record_fields.h"
#include "client/cli/output.h"

namespace decree::cli::input {
namespace {

bool EqualIgnoringCase(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : int{c}; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

bool IsSet(const JsonField* field) { return field != nullptr && field->kind != JsonKind::kNull; }

std::string ListFields(const JsonItem& item) {
  std::string list;
  for (const JsonField& field : item.fields) {
    list.append(list.empty() ? "\"" : ", \"").append(field.name).push_back('"');
  }
  return list.empty() ? "none" : Excerpt(list);
}

Error MissingField(const JsonItem& item, const std::string& chosen, const std::string& part) {
  return Invalid("missing field \"" + Excerpt(chosen.empty() ? part : chosen) + "\" (found " +
                 ListFields(item) + "); --" + part + "-column selects another");
}

// The field that makes the item more than an unconditional put, or null.
const JsonField* BatchField(const JsonItem& item) {
  constexpr std::array<std::string_view, 5> kOps = {"delete", "check", "get", "add", "touch"};
  for (const JsonField& field : item.fields) {
    if ((field.name == "if_absent" && field.text == "true") ||
        (field.name == "if_version" && IsSet(&field)) ||
        (field.name == "op" && std::ranges::count(kOps, NormalizeName(field.text)) > 0)) {
      return &field;
    }
  }
  return nullptr;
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

FileFormat OriginOf(const JsonItem& item) {
  if (FindField(item, "key") == nullptr) return FileFormat::kJson;
  if (FindField(item, "create_revision") && FindField(item, "mod_revision")) {
    return FileFormat::kEtcd;
  }
  const JsonField* flags = FindField(item, "flags");
  const bool numeric = flags != nullptr && !flags->text.empty() &&
                       flags->text.find_first_not_of("0123456789") == std::string::npos;
  return numeric ? FileFormat::kConsul : FileFormat::kJson;
}

JsonRecords::JsonRecords(FileFormat format, const InputOptions& options, InputNotes& notes)
    : format_(format),
      key_field_(options.key_column),
      value_field_(options.value_column),
      notes_(notes) {}

Status JsonRecords::CheckIsRecord(const JsonItem& item) {
  if (const JsonField* field = BatchField(item)) {
    return InvalidAt(item.line, "\"" + field->name +
                                    "\" belongs to a batch operation, but import writes every "
                                    "record unconditionally; use `decree batch`");
  }
  if (std::exchange(checked_first_, true)) return {};
  if (item.kind != JsonKind::kObject) {
    return InvalidAt(item.line,
                     "expected an object with \"key\" and \"value\", found " + KindName(item.kind));
  }
  if (FindPart(item, key_field_, "key", "key_b64") == nullptr) {
    return InvalidAt(item.line, MissingField(item, key_field_, "key").detail());
  }
  const FileFormat origin = OriginOf(item);
  if (origin != FileFormat::kJson && format_ != FileFormat::kEtcd &&
      format_ != FileFormat::kConsul) {
    notes_.Warn(item.line, std::string("base64 is stored as text; to decode it, pass --format ") +
                               (origin == FileFormat::kEtcd ? "etcd" : "consul"));
  }
  return {};
}

Result<Record> JsonRecords::Convert(const JsonItem& item) {
  if (item.kind != JsonKind::kObject) {
    return Invalid("expected an object with \"key\" and \"value\", found " + KindName(item.kind));
  }
  const bool dump = format_ == FileFormat::kEtcd || format_ == FileFormat::kConsul;
  const JsonField* key = FindPart(item, key_field_, "key", "key_b64");
  const JsonField* value = FindPart(item, value_field_, "value", "value_b64");
  if (key == nullptr) return MissingField(item, key_field_, "key");
  if (key->kind != JsonKind::kString && key->kind != JsonKind::kNumber) {
    return Invalid("\"" + Excerpt(key->name) + "\" must be a string, found " + KindName(key->kind));
  }
  // etcd leaves out an empty value, and Consul may write it as null.
  if (value == nullptr && !dump) return MissingField(item, value_field_, "value");
  if (!IsSet(value) && !dump) {
    return Invalid("\"" + Excerpt(value->name) + "\" is null; write \"\" for an empty value");
  }
  RecordFields fields;
  fields.key = key->text;
  fields.key_is_base64 = format_ == FileFormat::kEtcd || EqualIgnoringCase(key->name, "key_b64");
  if (value != nullptr && IsSet(value)) {
    fields.value = value->text;
    fields.value_is_base64 = dump || EqualIgnoringCase(value->name, "value_b64");
    NoteValue(*value, item.line);
  }
  for (const JsonField& field : item.fields) {
    if (&field == key || &field == value || !IsSet(&field)) continue;
    if (EqualIgnoringCase(field.name, "enc")) {
      fields.enc = field.text;
    } else if (EqualIgnoringCase(field.name, "ttl")) {
      fields.ttl = field.text;
    } else if (EqualIgnoringCase(field.name, "expires_at")) {
      fields.expires_at = field.text;
    } else {
      NoteUnused(field, item.line);
    }
  }
  return MakeRecord(std::move(fields));
}

Result<Record> JsonRecords::ConvertMember(const JsonItem& item) {
  const JsonField& member = item.fields.front();
  if (!IsSet(&member)) {
    return Invalid("\"" + Excerpt(member.name) + "\" is null; write \"\" for an empty value");
  }
  NoteValue(member, item.line);
  RecordFields fields;
  fields.key = member.name;
  fields.value = member.text;
  return MakeRecord(std::move(fields));
}

const JsonField* JsonRecords::FindPart(const JsonItem& item, const std::string& chosen,
                                       const char* plain, const char* base64) {
  if (!chosen.empty()) return FindField(item, chosen);
  const JsonField* field = FindField(item, plain);
  if (IsSet(field)) return field;
  const JsonField* encoded = FindField(item, base64);
  return encoded == nullptr ? field : encoded;
}

void JsonRecords::NoteValue(const JsonField& value, std::uint64_t line) {
  if (value.kind != JsonKind::kString && notes_.First(Topic::kJsonText)) {
    notes_.Note("values that are not strings are stored as JSON text, first on line " +
                std::to_string(line));
  }
}

void JsonRecords::NoteUnused(const JsonField& field, std::uint64_t line) {
  const bool lease = format_ == FileFormat::kEtcd && field.name == "lease";
  const bool flags = format_ == FileFormat::kConsul && EqualIgnoringCase(field.name, "flags");
  const bool revision = format_ == FileFormat::kEtcd &&
                        (field.name.ends_with("_revision") || field.name == "version");
  if (!lease && !flags) {
    if (!revision) notes_.Ignore("field", field.name);
  } else if (field.text != "0" && notes_.First(Topic::kLostMetadata)) {
    notes_.Warn(line, lease ? "a key with a lease never expires, because the dump lacks its TTL"
                            : "flags other than 0 are not imported");
  }
}

}  // namespace decree::cli::input
