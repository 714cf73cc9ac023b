// A private directory for a fetched backup, which is removed with this object.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "decree/result.h"

namespace decree::bulk {

class ScratchDirectory {
 public:
  // $TMPDIR, or else /var/tmp, because /tmp is often held in memory.
  static std::string DefaultParent();
  // Creates `parent` if it is missing, and calls RemoveAbandoned.
  static Result<std::unique_ptr<ScratchDirectory>> Create(const std::string& parent);
  // Removes the scratch directories that killed processes of this user have left in `parent`.
  static void RemoveAbandoned(const std::string& parent);

  ScratchDirectory(std::string path, int lock) : path_(std::move(path)), lock_(lock) {}
  ~ScratchDirectory();
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  const std::string path_;
  const int lock_;  // the directory's descriptor
};

}  // namespace decree::bulk
