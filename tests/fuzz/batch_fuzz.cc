// Files that `decree batch` reads: each is refused with a message or has one name per operation.
#include "client/cli/bulk/batch_file.h"
#include "tests/fuzz/fuzz_target.h"

namespace decree::fuzz {
namespace {

void Run(std::string_view input) {
  const auto file = cli::ParseBatchFile(std::string(input));
  if (file) {
    DECREE_CHECK(file->batch.size() == file->words.size());
    // An empty list is a batch, but an empty file is not.
    DECREE_CHECK(!file->batch.empty() || input.find('[') != std::string_view::npos);
  } else {
    DECREE_CHECK(!file.error().detail().empty());
  }
}

std::vector<std::string> Seeds() {
  const std::string put = R"({"op":"put","key":"a","value_b64":"/w==","ttl":"1s"})";
  const std::string check = R"({"op":"check","key":"b","if_version":"7"})";
  const std::string others = R"({"op":"get","key":"c"} {"op":"add","key":"d","delta":-5})"
                             R"({"op":"touch","key":"e","ttl":"never"})";
  return {"[]", others, put + "\r\n" + check, "[" + put + "]",
          "\uFEFF{\"ops\":[" + put + ",\n" + check + "]}"};
}

void CheckSeed(std::string_view seed) {
  DECREE_CHECK(cli::ParseBatchFile(std::string(seed)).has_value());
}

const Registration batch_target{{"batch", Run, Seeds, CheckSeed}};

}  // namespace
}  // namespace decree::fuzz
