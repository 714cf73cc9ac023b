// The one place that says what an errno of a call on a file means for its disk.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <string>

#include "decree/result.h"

namespace decree::store {

enum class FileCall : std::uint8_t {
  kOrdinary,
  kOptional,   // the caller has a slower way: a copy for a link, or zeros for an allocation
  kSync,       // the kernel reports a lost write only once, so no failure may be retried (P8)
  kWriteBack,  // sync_file_range: a sync, if the system has it at all
};

enum class ErrorClass : std::uint8_t {
  kTransient,    // the process or the machine is short of something; retry. Errc::kBusy
  kNoSpace,      // a full disk or quota. Errc::kNoSpace
  kUnsupported,  // take the slower way. Errc::kImpossible
  kFailure,      // Errc::kIo. A failed read is repeated before it counts as damage
};

// All other numbers are classified alike.
inline constexpr std::array kClassifiedErrnos = {EMFILE,   ENFILE, ENOMEM, ENOBUFS, EAGAIN, EINTR,
                                                 ERESTART, ENOSPC, EDQUOT, EIO,     EEXIST};

ErrorClass ClassifyErrno(FileCall call, int error_number);

// The detail names the operation and the path.
Error FileError(FileCall call, const std::string& what, const std::string& path, int error_number);

}  // namespace decree::store
