// What a CommandBatch decree carries in the log: the number of its format, then the batch.
//
// Raise the number with every change of what a batch can say. A replica stops at a format that it
// does not know, where one that passed over it would part from the others and lose what was
// acknowledged.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/api/command.h"

namespace decree {

inline constexpr std::uint8_t kPayloadFormat = 3;

std::string EncodePayload(const CommandBatch& batch);
// Nullopt: no batch at all, which does nothing, on every replica alike. kImpossible: a format that
// this program does not know.
Result<std::optional<CommandBatch>> DecodePayload(std::string_view payload);
// Whether the payload holds a command of that kind; without copying keys and values.
bool PayloadHolds(std::string_view payload, CommandKind kind);
// Visits the keys that the payload's commands write or check, without copying.
void VisitPayloadKeys(std::string_view payload, const std::function<void(std::string_view)>& visit);

}  // namespace decree
