// Bytes as a release wrote them: tests/testdata/formats/<release>/. A file of records has a line
// for each: its name, a blank, its bytes; what is no printable character is %XX.
//
// DECREE_REWRITE_GOLDEN=1 records all of them anew, until the folder holds a file RELEASED.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "kv/base/codec.h"

namespace decree::formats {

inline constexpr char kFirstRelease[] = DECREE_TESTDATA "/formats/v1";
inline constexpr char kSecondRelease[] = DECREE_TESTDATA "/formats/v2";
inline constexpr char kThirdRelease[] = DECREE_TESTDATA "/formats/v3";
inline constexpr char kFourthRelease[] = DECREE_TESTDATA "/formats/v4";
inline constexpr char kFifthRelease[] = DECREE_TESTDATA "/formats/v5";
inline constexpr char kSixthRelease[] = DECREE_TESTDATA "/formats/v6";
inline constexpr char kSeventhRelease[] = DECREE_TESTDATA "/formats/v7";
inline constexpr char kAdvice[] =
    "\nDisks hold these bytes, and nodes and clients of that release send them. Do not record them"
    "\nanew to make this pass: give the changed format a new version, keep a reader of the old one,"
    "\nand record the new form in a folder of its own (docs/internals/storage-formats.md, "
    "\"Versions\")."
    "\nOnly what no release has written yet may change: DECREE_REWRITE_GOLDEN=1 records it.\n";
// Rows are more than a file.
inline constexpr char kUpgradeAdvice[] =
    "\nDuring an upgrade the replicas of a shard run both releases, apply one log, and are compared"
    "\nby the digest of their rows when one moves. What the same commands write must stay the same,"
    "\nwords included, until no node of the earlier release is left.\n";

bool Rewriting(const std::string& folder = kFirstRelease);

// Whether no two fields of a struct say the same, so that none can take the place of another
// unnoticed. Flags are left out: they have but two values.
template <class T>
bool TellsFieldsApart(const T& value) {
  bool apart = true;
  if constexpr (HasFields<T>) {
    std::vector<std::string> fields;
    const auto add = [&](const auto& field) {
      apart = apart && TellsFieldsApart(field);
      using Field = std::decay_t<decltype(field)>;
      constexpr bool kFlag =
          std::is_same_v<Field, bool> || std::is_same_v<Field, std::optional<bool>>;
      // A trailing field that a later release added has no bytes in an earlier example.
      if (!kFlag && !Encode(field).empty()) fields.push_back(Encode(field));
    };
    value.VisitFields([&](const auto&... field) { (add(field), ...); });
    std::sort(fields.begin(), fields.end());
    apart = apart && std::adjacent_find(fields.begin(), fields.end()) == fields.end();
  } else if constexpr (codec_detail::IsVector<T>::value) {
    for (const auto& item : value) apart = apart && TellsFieldsApart(item);
  } else if constexpr (codec_detail::IsOptional<T>::value) {
    apart = value.has_value() && TellsFieldsApart(*value);
  } else if constexpr (codec_detail::IsVariant<T>::value) {
    apart = std::visit([](const auto& item) { return TellsFieldsApart(item); }, value);
  }
  return apart;
}

class GoldenFile {
 public:
  using Lines = std::vector<std::pair<std::string, std::string>>;

  explicit GoldenFile(const std::string& name, const std::string& folder = kFirstRelease);
  ~GoldenFile();  // every line must have been asked for
  GoldenFile(const GoldenFile&) = delete;
  GoldenFile& operator=(const GoldenFile&) = delete;

  // What is recorded under the name; `now` if it is recorded just now.
  std::string Bytes(const std::string& name, const std::string& now);
  // The same for a whole file.
  Lines All(const Lines& now);

  // The record is what Encode made of `expected`, field by field.
  template <class T>
  void Says(const std::string& name, const T& expected) {
    EXPECT_TRUE(TellsFieldsApart(expected)) << name << ": two fields of the example are equal";
    const Result<T> read = Decode<T>(Bytes(name, Encode(expected)));
    EXPECT_TRUE(read && Encode(*read) == Encode(expected)) << path_ << ": " << name << kAdvice;
  }

 private:
  const std::string folder_;
  const std::string path_;
  Lines lines_;
  std::set<std::string> asked_;
};

// For examples that leave the fields of earlier releases empty.
template <class T>
void ExpectWrittenAndRead(GoldenFile& file, const std::string& name, const T& value) {
  const std::string recorded = file.Bytes(name, Encode(value));
  EXPECT_EQ(Encode(value), recorded) << name << kAdvice;
  const Result<T> read = Decode<T>(recorded);
  ASSERT_TRUE(read) << name << kAdvice;
  EXPECT_EQ(Encode(*read), recorded) << name << kAdvice;
}

}  // namespace decree::formats
