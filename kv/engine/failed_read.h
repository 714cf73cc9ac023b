// A replica that stops with kIo takes its disk out, because a write may be lost. A failed read
// proves nothing yet, so a replica stops with another code for it, and its files are read again.
#pragma once

#include "decree/result.h"

namespace decree::store {

inline constexpr Errc kFailedRead = Errc::kUnavailable;

// `error` is that of a read of rows.
inline Error AsFailedRead(const Error& error) {
  return error == Errc::kIo ? Error(kFailedRead, error.detail()) : error;
}

}  // namespace decree::store
