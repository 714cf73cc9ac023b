#include "client/cli/input/json_records.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/cli/input/extra_fields.h"
#include "client/cli/output.h"
#include "kv/api/batch_ops.h"
#include "kv/base/base64.h"

namespace decree::cli::input {
namespace {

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
                 ListFields(item) + "); --" + part + "-column selects another" +
                 (part == "value" ? ", and `--value-column .` stores the whole record" : ""));
}

// The field that makes the item more than an unconditional put, or null.
const JsonField* BatchField(const JsonItem& item) {
  const auto is_other_op = [](const std::string& name) {
    return name != "put" && FindBatchOp(name) != nullptr;
  };
  for (const JsonField& field : item.fields) {
    if ((field.name == "if_absent" && field.text == "true") ||
        (field.name == "if_version" && IsSet(&field)) ||
        (field.name == "op" && is_other_op(NormalizeName(field.text)))) {
      return &field;
    }
  }
  return nullptr;
}

const JsonField* FindPlainOrBase64(const JsonItem& item, const char* plain, const char* base64) {
  const JsonField* field = FindField(item, plain);
  if (IsSet(field)) return field;
  const JsonField* encoded = FindField(item, base64);
  return encoded == nullptr ? field : encoded;
}

// As redis-dump and the converters of RDB files write it.
bool IsRedisRecord(const JsonItem& item) {
  constexpr std::array<std::string_view, 6> kTypes = {"string", "list", "set",
                                                      "zset",   "hash", "stream"};
  const JsonField* type = FindField(item, "type");
  return type != nullptr && FindField(item, "db") != nullptr &&
         std::ranges::count(kTypes, NormalizeName(type->text)) > 0;
}

// Whether `field` could have been selected instead, as "value_b64" beside "value".
bool Rivals(const JsonField& field, const JsonSelection& selected, const std::string& column) {
  if (selected.top() == nullptr) return false;
  const std::string& name = selected.top()->name;
  if (!column.empty()) return field.name == name;
  return EqualIgnoringCase(field.name, name) || EqualIgnoringCase(field.name, name + "_b64");
}

Error KeyIsNotText(const JsonField& key) {
  return Invalid("\"" + Excerpt(key.name) + "\" must be a string, found " + KindName(key.kind) +
                 (key.kind == JsonKind::kObject
                      ? "; --key-column selects a field within it by a path such as a.b"
                      : ""));
}

}  // namespace

FileFormat OriginOf(const JsonItem& item) {
  if (FindField(item, "key") == nullptr) return FileFormat::kJson;
  if (FindField(item, "create_revision") && FindField(item, "mod_revision")) {
    return FileFormat::kEtcd;
  }
  const JsonField* flags = FindField(item, "flags");
  const bool numeric = flags != nullptr && ParseNumber(flags->text).value_or(-1) >= 0;
  return numeric ? FileFormat::kConsul : FileFormat::kJson;
}

JsonRecords::JsonRecords(FileFormat format, InputOptions options, ReadState& state)
    : format_(format), options_(std::move(options)), state_(state), notes_(state.notes) {}

Status JsonRecords::CheckIsRecord(const JsonItem& item) {
  if (const JsonField* field = stores_documents() ? nullptr : BatchField(item)) {
    return InvalidAt(item.line, "\"" + field->name +
                                    "\" belongs to a batch operation, but import writes every "
                                    "record unconditionally; use `decree batch`");
  }
  if (std::exchange(checked_first_, true)) return {};
  if (item.kind != JsonKind::kObject) {
    return InvalidAt(item.line,
                     "expected an object with \"key\" and \"value\", found " + KindName(item.kind));
  }
  if (SelectKey(item).field() == nullptr) {
    return InvalidAt(item.line, MissingField(item, options_.key_column, "key").detail());
  }
  FileFormat origin = stores_documents() ? FileFormat::kJson : OriginOf(item);
  // Flags that are no number do not prove a Consul export, but its values would be base64.
  if (origin == FileFormat::kJson && !stores_documents() && FindField(item, "flags") != nullptr) {
    const JsonField* value = FindField(item, "value");
    if (value != nullptr && FromBase64(value->text)) origin = FileFormat::kConsul;
  }
  if (origin != FileFormat::kJson && format_ == FileFormat::kJson &&
      options_.format == FileFormat::kAuto) {
    return InvalidAt(item.line, std::string("the values may be base64; pass --format ") +
                                    (origin == FileFormat::kEtcd ? "etcd" : "consul") +
                                    " to decode them, or --format json to keep them");
  }
  return {};
}

Result<Record> JsonRecords::Convert(const JsonItem& item) {
  if (item.kind != JsonKind::kObject) {
    return Invalid("expected an object with \"key\" and \"value\", found " + KindName(item.kind));
  }
  const bool dump = format_ == FileFormat::kEtcd || format_ == FileFormat::kConsul;
  const JsonSelection selected_key = SelectKey(item);
  const JsonSelection selected_value = SelectValue(item);
  const JsonField* key = selected_key.field();
  const JsonField* value = selected_value.field();
  if (key == nullptr) return MissingField(item, options_.key_column, "key");
  if (key->kind != JsonKind::kString && key->kind != JsonKind::kNumber) return KeyIsNotText(*key);
  // etcd leaves out an empty value, and Consul may write it as null.
  if (value == nullptr && !dump) return MissingField(item, options_.value_column, "value");
  if (!IsSet(value) && !dump) {
    return Invalid("\"" + Excerpt(value->name) + "\" is null; write \"\" for an empty value");
  }
  RecordFields fields;
  fields.key = key->text;
  fields.key_is_base64 = format_ == FileFormat::kEtcd || EqualIgnoringCase(key->name, "key_b64");
  if (value != nullptr && IsSet(value)) {
    fields.value = value->text;
    fields.value_is_base64 = dump || EqualIgnoringCase(value->name, "value_b64");
    if (!stores_documents()) NoteValue(*value, item.line);
  }
  fields.ttl_unit = options_.ttl_unit;
  for (const JsonField& field : item.fields) {
    if (&field == selected_key.top() || &field == selected_value.top() || !IsSet(&field)) continue;
    const bool rivals = Rivals(field, selected_key, options_.key_column) ||
                        Rivals(field, selected_value, options_.value_column);
    const Status read =
        rivals ? Invalid("\"" + Excerpt(field.name) + "\" is a second key or value; remove one")
               : ReadOtherField(field, item, fields);
    if (read) continue;
    state_.status = InvalidAt(item.line, read.error().detail());
    return read.error();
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

JsonSelection JsonRecords::SelectKey(const JsonItem& item) const {
  JsonSelection key = options_.key_column.empty()
                          ? JsonSelection(FindPlainOrBase64(item, "key", "key_b64"))
                          : JsonSelection(item, options_.key_column);
  key.UnwrapScalar();
  return key;
}

JsonSelection JsonRecords::SelectValue(const JsonItem& item) const {
  if (!options_.value_column.empty()) return {item, options_.value_column};
  const JsonField* value = FindPlainOrBase64(item, "value", "value_b64");
  // Converters of RDB files name the field after the type of the value.
  for (const char* name : {"hash", "values", "members", "entries"}) {
    if (value == nullptr && IsRedisRecord(item)) value = FindField(item, name);
  }
  return JsonSelection(value);
}

Status JsonRecords::ReadOtherField(const JsonField& field, const JsonItem& item,
                                   RecordFields& fields) {
  const FieldRole role = RoleOf(field.name, options_);
  if (role != FieldRole::kNone) {
    const bool seconds = role == FieldRole::kTtl && !fields.ttl_unit && IsRedisRecord(item);
    if (seconds) fields.ttl_unit = std::chrono::seconds(1);
    if (seconds && notes_.First(Topic::kRedisTtl)) {
      notes_.Note("\"ttl\" is read as seconds, as in a Redis dump; --ttl-unit changes that");
    }
    return SetField(role, field.name, field.text, options_, fields, notes_);
  }
  if (stores_documents()) return {};
  constexpr std::array<std::string_view, 4> kRedisFields = {"db", "type", "size", "encoding"};
  const bool encoded = EqualIgnoringCase(field.name, "encoding") &&
                       EqualIgnoringCase(field.text, "base64") && options_.value_column.empty();
  if (encoded) {
    fields.value_is_base64 = true;
    if (notes_.First(Topic::kBase64Flag)) notes_.Note("values are decoded as \"encoding\" says");
  } else if (!std::ranges::contains(kRedisFields, field.name) || !IsRedisRecord(item)) {
    return IgnoreField(field, item.line);
  } else if (field.name == "db") {
    if (!redis_database_) redis_database_ = field.text;
    if (*redis_database_ != field.text && notes_.First(Topic::kRedisDatabases)) {
      notes_.Warn(item.line, "several Redis databases are merged");
    }
  }
  return {};
}

void JsonRecords::NoteValue(const JsonField& value, std::uint64_t line) {
  if (value.kind != JsonKind::kString && notes_.First(Topic::kJsonText)) {
    notes_.Note("values that are not strings are stored as JSON text, first on line " +
                std::to_string(line));
  }
}

Status JsonRecords::IgnoreField(const JsonField& field, std::uint64_t line) {
  const bool lease = format_ == FileFormat::kEtcd && field.name == "lease";
  const bool flags = format_ == FileFormat::kConsul && EqualIgnoringCase(field.name, "flags");
  const bool revision = format_ == FileFormat::kEtcd &&
                        (field.name.ends_with("_revision") || field.name == "version");
  if (!lease && !flags) {
    if (!revision) notes_.Ignore("field", field.name);
    return {};
  }
  if (ParseNumber(field.text) == 0.0) return {};
  const std::string loss =
      lease ? "a key with a lease would never expire, because the dump lacks its TTL"
            : "flags other than 0 cannot be imported";
  if (options_.format != format_) {
    return Invalid(loss + "; pass --format " + (lease ? "etcd" : "consul") + " to accept that");
  }
  if (notes_.First(Topic::kLostMetadata)) notes_.Warn(line, loss);
  return {};
}

}  // namespace decree::cli::input
