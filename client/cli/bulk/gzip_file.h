// Compresses a finished export.
#pragma once

#include "decree/result.h"

namespace decree::cli {

// Writes all of the file `from` to `to` as one gzip member. Both are descriptors and stay open.
Status GzipFile(int from, int to);

}  // namespace decree::cli
