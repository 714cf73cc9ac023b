#include "client/cli/bulk/tsv_export.h"

#include "client/cli/input/table_header.h"
#include "client/cli/output.h"
#include "kv/base/shell_word.h"
#include "kv/text/encoding.h"

namespace decree::cli {

std::string TsvPreamble(const Record& first) {
  // Import removes a byte-order mark from the start of a file, which must not be the key's.
  if (first.key.starts_with(text::kByteOrderMark)) return std::string(text::kByteOrderMark);
  // Below an empty line, import does not take the record for a header.
  return input::NamesKeyAndValue(first.key, first.value) ? "\n" : "";
}

Error TsvWouldDropTtl(const std::string& key) {
  return {Errc::kImpossible,
          "the key '" + Excerpt(key) +
              "' has a TTL, which TSV cannot hold; export JSON Lines or CSV, or pass --drop-ttl"};
}

std::string TsvImportAdvice(const std::string& file) {
  return "to import it, run `decree import --format tsv --no-header --encoding utf-8 " +
         (file == "-" ? file : ShellPath(file)) + "`\n";
}

}  // namespace decree::cli
