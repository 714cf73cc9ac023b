// Whether traffic to a host stays on this machine. No name is looked up, because its answer may
// change.
#pragma once

#include <string>

namespace decree {

bool IsLoopbackHost(const std::string& host);  // 127.0.0.0/8, ::1 or localhost

}  // namespace decree
