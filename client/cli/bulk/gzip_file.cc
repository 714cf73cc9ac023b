#include "client/cli/bulk/gzip_file.h"

#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>

#include <string>

#include "client/cli/descriptor.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

Error CompressionFailed() { return {Errc::kIo, "cannot compress: " + LastSystemError()}; }

Status CopyCompressed(int from, gzFile to) {
  std::string piece(std::size_t{256} << 10, '\0');
  for (off_t offset = 0; !Interrupted();) {
    const ssize_t size = pread(from, piece.data(), piece.size(), offset);
    if (size == 0) return {};
    if (size < 0 || gzwrite(to, piece.data(), static_cast<unsigned>(size)) != size) {
      return CompressionFailed();
    }
    offset += size;
  }
  return GivenUp();
}

}  // namespace

Status GzipFile(int from, int to) {
  const int copy = fcntl(to, F_DUPFD_CLOEXEC, 0);  // gzclose closes it
  gzFile file = copy < 0 ? nullptr : gzdopen(copy, "wb");
  if (file == nullptr) {
    const Descriptor unused(copy);
    return CompressionFailed();
  }
  Status copied = CopyCompressed(from, file);
  if (gzclose(file) != Z_OK && copied) return CompressionFailed();
  return copied;
}

}  // namespace decree::cli
