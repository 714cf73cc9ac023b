// Turns JSON items into records: Decree's own fields, or those of etcd or Consul.
#pragma once

#include <optional>
#include <string>

#include "client/cli/input/input_options.h"
#include "client/cli/input/json_splitter.h"
#include "client/cli/input/record_source.h"

namespace decree::cli::input {

// The field with this name or, failing that, with this name in another letter case; or null.
const JsonField* FindField(const JsonItem& item, std::string_view name);

// kEtcd or kConsul if the item has the fields of that program's dumps, else kJson.
FileFormat OriginOf(const JsonItem& item);

class JsonRecords {
 public:
  // With kEtcd, keys and values are base64; with kConsul, values are.
  JsonRecords(FileFormat format, const InputOptions& options, InputNotes& notes);

  // An error if the item shows that the whole file is something else than records.
  Status CheckIsRecord(const JsonItem& item);
  Result<Record> Convert(const JsonItem& item);
  Result<Record> ConvertMember(const JsonItem& item);  // of JsonLayout::kMap

 private:
  static const JsonField* FindPart(const JsonItem& item, const std::string& chosen,
                                   const char* plain, const char* base64);
  void NoteValue(const JsonField& value, std::uint64_t line);
  void NoteUnused(const JsonField& field, std::uint64_t line);

  const FileFormat format_;
  const std::string key_field_;
  const std::string value_field_;
  InputNotes& notes_;
  bool checked_first_ = false;
};

}  // namespace decree::cli::input
