// Text in any encoding, and the auth and token files that are read from it.
#include <sstream>

#include "kv/base/utf8.h"
#include "kv/text/text_reader.h"
#include "kv/text/token_file.h"
#include "kv/text/whole_text.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/support/text_samples.h"

namespace decree::fuzz {
namespace {

// Streaming yields the same text as decoding at once.
void CheckLines(std::string_view input, const Result<std::string>& whole) {
  const std::string encoding = text::DeclaredEncoding(input);
  test::SteppedSource source(std::string(input), 3);
  text::TextReader reader(text::ReadHead(source, 4).value(), encoding, &source);
  std::string joined;
  while (const auto line = reader.ReadLine()) joined.append(line->text).append(line->ending);
  DECREE_CHECK((reader.status() && joined.find('\0') == std::string::npos) == whole.has_value());
  if (!whole) return;
  if (joined.find('\n') == std::string::npos) std::ranges::replace(joined, '\r', '\n');
  DECREE_CHECK(joined == *whole);
  DECREE_CHECK(encoding == text::kUtf8 || IsUtf8(joined));
}

void Run(std::string_view input) {
  const Result<std::string> whole = text::DecodeText(input);
  CheckLines(input, whole);
  std::istringstream in{std::string(input)};
  const Result<std::string> token = ReadTokenFile(in);
  DECREE_CHECK(!token || (!token->empty() && token->find_first_of(" \r\n") == std::string::npos));

  const TokenEntry entry{"new", {Role::kRead, ""}, {}};
  const Result<std::string> addition = AuthFileAddition(input, entry);
  if (!addition) return;
  std::vector<TokenEntry> wanted = ParseAuthFile(whole.value()).value();
  wanted.push_back(entry);
  const std::string extended = text::DecodeText(std::string(input) + *addition).value();
  DECREE_CHECK(ParseAuthFile(extended).value() == wanted);
}

std::vector<std::string> Seeds() {
  const std::string line = ToLine(TokenEntry{"app", {Role::kWrite, "a b"}, {}});
  const std::u16string wide = u"\uFEFF# \U0001F511\r\n" + std::u16string(line.begin(), line.end());
  return {"\uFEFF# tokens\n" + line + " # owner\n", line + "\r" + line,
          test::Utf16Bytes(wide, "UTF-16LE"), test::Utf16Bytes(wide, "UTF-16BE")};
}

const Registration text_target{{"text", Run, Seeds}};

}  // namespace
}  // namespace decree::fuzz
