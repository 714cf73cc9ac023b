// Turns JSON items into records: Decree's own fields, or those of another store's dump.
#pragma once

#include <optional>
#include <string>

#include "client/cli/input/input_options.h"
#include "client/cli/input/json_path.h"
#include "client/cli/input/json_splitter.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/input/record_source.h"

namespace decree::cli::input {

// kEtcd or kConsul if the item has the fields of that program's dumps, else kJson.
FileFormat OriginOf(const JsonItem& item);

class JsonRecords {
 public:
  // With kEtcd, keys and values are base64; with kConsul, values are.
  JsonRecords(FileFormat format, InputOptions options, ReadState& state);

  // An error if the item shows that the whole file is something else than records.
  Status CheckIsRecord(const JsonItem& item);
  // Sets the state's status if a field of the item refuses the file.
  Result<Record> Convert(const JsonItem& item);
  Result<Record> ConvertMember(const JsonItem& item);  // of JsonLayout::kMap

 private:
  // Every field is then data, whatever its name.
  bool stores_documents() const { return options_.value_column == kWholeRecord; }
  JsonSelection SelectKey(const JsonItem& item) const;
  JsonSelection SelectValue(const JsonItem& item) const;
  Status ReadOtherField(const JsonField& field, const JsonItem& item, RecordFields& fields);
  void NoteValue(const JsonField& value, std::uint64_t line);
  Status IgnoreField(const JsonField& field, std::uint64_t line);

  const FileFormat format_;
  const InputOptions options_;
  ReadState& state_;
  InputNotes& notes_;
  bool checked_first_ = false;
  std::optional<std::string> redis_database_;  // of the first record
};

}  // namespace decree::cli::input
