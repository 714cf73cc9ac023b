// Reads a file of records from memory, for the tests of client/cli/input.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "client/cli/input/record_reader.h"
#include "client/cli/output.h"
#include "tests/support/text_samples.h"

namespace decree::cli::input {

using Pairs = std::vector<std::pair<std::string, std::string>>;

struct Reading {
  Pairs pairs;
  std::vector<Record> records;
  std::string notes;
  std::string errors;   // of single records
  std::string refusal;  // of the file
};

inline Reading ReadFrom(text::ByteSource& source, const InputOptions& options = {}) {
  RecordReader reader(source, options);
  Reading reading;
  while (const auto record = reader.Next()) {
    if (*record) {
      reading.pairs.emplace_back((*record)->key, (*record)->value);
      reading.records.push_back(**record);
    } else {
      reading.errors += std::to_string(reader.position()) + ": " + record->error().detail() + "\n";
    }
  }
  for (const std::string& note : reader.notes()) reading.notes += note + "\n";
  if (!reader.status()) reading.refusal = reader.status().error().ToString();
  return reading;
}

// Also checks that a small file gives the same result byte by byte, with a pause after each.
inline Reading ReadFile(const std::string& bytes, const InputOptions& options = {}) {
  test::SteppedSource whole(bytes);
  Reading reading = ReadFrom(whole, options);
  if (bytes.size() > 4096) return reading;
  test::SteppedSource pipe(bytes, 1);
  pipe.pauses = true;
  const Reading piped = ReadFrom(pipe, options);
  EXPECT_EQ(piped.pairs, reading.pairs) << "from a pipe: " << Excerpt(bytes);
  EXPECT_EQ(piped.errors + piped.refusal, reading.errors + reading.refusal) << Excerpt(bytes);
  return reading;
}

// Returns the notes.
inline std::string ExpectPairs(const std::string& bytes, const Pairs& pairs,
                               const InputOptions& options = {}) {
  const Reading reading = ReadFile(bytes, options);
  EXPECT_EQ(reading.refusal + reading.errors, "") << Excerpt(bytes);
  EXPECT_EQ(reading.pairs, pairs) << Excerpt(bytes);
  return reading.notes;
}

}  // namespace decree::cli::input
