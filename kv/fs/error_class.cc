#include "kv/fs/error_class.h"

#include <system_error>

namespace decree::store {
namespace {

Errc CodeOfClass(ErrorClass error_class) {
  switch (error_class) {
    case ErrorClass::kTransient:
      return Errc::kBusy;
    case ErrorClass::kNoSpace:
      return Errc::kNoSpace;
    case ErrorClass::kUnsupported:
      return Errc::kImpossible;
    case ErrorClass::kFailure:
      break;
  }
  return Errc::kIo;
}

}  // namespace

ErrorClass ClassifyErrno(FileCall call, int error_number) {
  const bool syncs = call == FileCall::kSync || call == FileCall::kWriteBack;
  switch (error_number) {
    case ENOSPC:
    case EDQUOT:
      return ErrorClass::kNoSpace;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case ENOBUFS:
    case EAGAIN:
    case EINTR:
    case ERESTART:
      return syncs ? ErrorClass::kFailure : ErrorClass::kTransient;
    case EIO:
    case EEXIST:  // a copy would overwrite that file
      return ErrorClass::kFailure;
    case ENOSYS:
    case EINVAL:
    case EOPNOTSUPP:
    case EPERM:  // from a system call filter
      if (call == FileCall::kWriteBack) return ErrorClass::kUnsupported;
      [[fallthrough]];
    default:
      // File systems refuse with many different numbers. The slower way meets a real fault anyway.
      return call == FileCall::kOptional ? ErrorClass::kUnsupported : ErrorClass::kFailure;
  }
}

Error FileError(FileCall call, const std::string& what, const std::string& path, int error_number) {
  return {CodeOfClass(ClassifyErrno(call, error_number)),
          what + " " + path + ": " + std::generic_category().message(error_number)};
}

}  // namespace decree::store
