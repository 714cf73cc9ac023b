// The options of scheduled backups, which decreed and decree::Node share.
#pragma once

#include <chrono>
#include <string>

namespace decree {

struct BackupSettings {
  std::string to;  // a location's URL; empty: no scheduled backups
  std::chrono::milliseconds every = std::chrono::minutes(5);
  std::chrono::milliseconds keep_all = std::chrono::days(1);
  std::chrono::milliseconds keep = std::chrono::days(30);
  bool restore_if_new = false;
};

}  // namespace decree
