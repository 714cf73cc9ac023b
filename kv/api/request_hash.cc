#include "kv/api/request_hash.h"

#include <string>

#include "kv/api/implicit_session.h"
#include "kv/base/frame.h"

namespace decree {

// The result is stored (docs/internals/storage-formats.md).
std::uint64_t RequestHashOf(const CommandView& command) {
  if (!IsImplicit(command.session.opened)) return 0;
  if (command.kind == CommandKind::kTransactionStep) return command.condition.version;
  CommandView request = command;
  request.session = {};
  if (request.kind == CommandKind::kCrossShardBatch) request.kind = CommandKind::kBatch;
  // The highest bit keeps it apart from 0 and from the mark of a bulk write.
  return Hash64(Encode(request)) | (std::uint64_t{1} << 63);
}

}  // namespace decree
