// Payload format 7, of format level 5.
#include "kv/api/payload.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenRangeHintsTest, TheyPrecedeTheOtherFieldsOfTheHeader) {
  GoldenFile file("range_hints.txt", kFifthRelease);
  const RangeHint hint{Slot{8}, true, {{2, 3, 400}}, {50, 60}};
  const PayloadHeader header{
      .purge_limit = 9, .root_depth = {6}, .level_5 = true, .ranges = {std::nullopt, hint}};
  const std::string recorded = file.Bytes("payload", EncodePayload(header, {}));
  EXPECT_EQ(EncodePayload(header, {}), recorded) << kAdvice;
  EXPECT_EQ(EncodePayload(DecodePayloadHeader(recorded).value(), {}), recorded) << kAdvice;
}

}  // namespace
}  // namespace decree::formats
