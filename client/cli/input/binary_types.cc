// The binary files that file_type.h recognizes.
#include <algorithm>
#include <array>
#include <string>

#include "client/cli/input/export_shape.h"
#include "client/cli/input/file_type.h"
#include "client/cli/input/record_fields.h"
#include "kv/base/utf8.h"

namespace decree::cli::input {
namespace {

using std::string_view_literals::operator""sv;

struct Signature {
  std::string_view bytes;
  const char* type;
  const char* advice;
  std::size_t offset = 0;
};

constexpr const char* kConvertFirst = "convert it to JSON Lines or CSV first";
constexpr const char* kUnpackFirst = "unpack it and import the files in it";
constexpr const char* kFromUtf32 = "convert it with `iconv -f utf-32 -t utf-8`";
constexpr const char* kFromRedis = "convert it to JSON first, for example with redis-dump";
constexpr const char* kFromPostgres = "export the table with `psql --csv`";

constexpr auto kFileSignatures = std::to_array<Signature>({
    {"\x1F\x8B", "compressed with gzip twice", "run `gunzip -c FILE | decree import -`"},
    {"\x28\xB5\x2F\xFD", "compressed with zstd", "run `zstd -dc FILE | decree import -`"},
    {"\xFD\x37zXZ", "compressed with xz", "run `xz -dc FILE | decree import -`"},
    {"1AY&SY", "compressed with bzip2", "run `bunzip2 -c FILE | decree import -`", 4},
    {"\x04\x22\x4D\x18", "compressed with lz4", "run `lz4 -dc FILE | decree import -`"},
    {"PK\x03\x04", "a ZIP archive or a workbook", "unpack it, or save the sheet as CSV"},
    {"\xD0\xCF\x11\xE0", "an Excel workbook", "save the sheet as CSV"},
    {"7z\xBC\xAF", "a 7-Zip archive", kUnpackFirst},
    {"Rar!\x1A\x07", "a RAR archive", kUnpackFirst},
    {"\xFF\xFE\0\0"sv, "UTF-32", kFromUtf32},
    {"\0\0\xFE\xFF"sv, "UTF-32", kFromUtf32},
    {"SQLite format 3\0"sv, "a SQLite database", "export a table with `sqlite3 -csv -header`"},
    {"DUCK@\0"sv, "a DuckDB database", kConvertFirst, 8},
    {"PGDMP\x01", "a PostgreSQL dump", kFromPostgres},
    {"PGCOPY\n\xFF", "a binary PostgreSQL COPY file", kFromPostgres},
    {"\x6D\xE2\x99\x81", "a mongodump archive", "use mongoexport instead"},
    {"\xED\xDA\x0C\xED", "a Bolt database or an etcd snapshot",
     "for etcd, import the output of `etcdctl get \"\" --prefix -w json`", 16},
    {"\xDE\xC0\xEF\xBE", "an LMDB database", kConvertFirst, 16},
    {"PAR1\x15", "a Parquet file", kConvertFirst},
    {"Obj\x01", "an Avro file", kConvertFirst},
    {"ARROW1\0"sv, "an Arrow file", kConvertFirst},
    {"\x80\x04\x95", "a Python pickle", kConvertFirst},
    {"\x80\x05\x95", "a Python pickle", kConvertFirst},
    {"%PDF-", "a PDF document", kConvertFirst},
    {"\x89PNG", "a PNG image", "store it as one value with `decree put KEY - < FILE`"},
    {"\xFF\xD8\xFF", "a JPEG image", "store it as one value with `decree put KEY - < FILE`"},
    {"\177ELF", "a program", "store it as one value with `decree put KEY - < FILE`"},
});

bool HasBytesAt(std::string_view head, std::size_t offset, std::string_view bytes) {
  return head.size() >= offset && head.substr(offset).starts_with(bytes);
}

bool IsControlByte(char c) {
  return static_cast<unsigned char>(c) < 0x20 && c != '\t' && c != '\n' && c != '\r';
}

// A name and a version number, then an opcode.
bool IsRedisSnapshot(std::string_view head) {
  constexpr std::size_t kHeaderBytes = 9;
  if (!head.starts_with("REDIS0") && !head.starts_with("VALKEY0")) return false;
  return head.size() > kHeaderBytes && !IsPlainText(head.substr(0, kHeaderBytes + 1));
}

// A document starts with its size and the type of its first field, which is "_id".
bool IsBson(std::string_view head) { return HasBytesAt(head, 5, "_id\0"sv) && head[3] == '\0'; }

Error WrongType(const std::string& type, const char* advice) {
  return Invalid("it is " + type + "; " + advice);
}

}  // namespace

bool IsGzip(std::string_view head) { return head.starts_with("\x1F\x8B"); }

bool IsTar(std::string_view head) {
  constexpr std::size_t kMagicOffset = 257;
  return (HasBytesAt(head, kMagicOffset, "ustar\0"sv) ||
          HasBytesAt(head, kMagicOffset, "ustar  \0"sv)) &&
         head.substr(0, 512).find_first_of("\t\n") == std::string_view::npos;
}

bool IsPlainText(std::string_view bytes) {
  return IsUtf8(bytes) && std::ranges::none_of(bytes, IsControlByte);
}

Status RejectKnownBinaryFile(std::string_view head) {
  if (IsTar(head)) return WrongType("a tar archive", kUnpackFirst);
  if (IsRedisSnapshot(head)) return WrongType("a Redis RDB snapshot", kFromRedis);
  if (IsBson(head)) return WrongType("a BSON file", "convert it with bsondump first");
  for (const Signature& signature : kFileSignatures) {
    if (HasBytesAt(head, signature.offset, signature.bytes)) {
      return WrongType(signature.type, signature.advice);
    }
  }
  return {};
}

// Keys and values may be binary too, but then the file has a header or a tab on every line.
Status RejectOtherBinaryFile(std::string_view head) {
  constexpr std::size_t kInspectedBytes = 1024;
  const std::string_view start = Trim(head.substr(0, kInspectedBytes));
  const std::string_view first_line = start.substr(0, start.find('\n'));
  const bool controls =
      start.find('\0') != std::string_view::npos || std::ranges::count_if(start, IsControlByte) > 2;
  const bool text_first =
      IsPlainText(first_line) && first_line.find_first_of("\t,;|{[") != std::string_view::npos;
  const bool tsv = first_line.size() < start.size() && HasExportShape(head, /*complete=*/true);
  if (!controls || text_first || tsv) return {};
  return WrongType("a binary file of an unknown type",
                   "if it holds records with binary keys or values, pass --format");
}

}  // namespace decree::cli::input
