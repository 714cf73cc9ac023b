// The file in which an export gathers its records until it is complete.
#pragma once

#include <string>

#include "client/cli/bulk/rows.h"
#include "client/cli/descriptor.h"
#include "decree/result.h"

namespace decree::cli {

class PartialExport {
 public:
  // Creates the file if it is missing, and locks it against other exports.
  explicit PartialExport(std::string path);
  const Status& locked() const { return locked_; }  // the error says why not

  // Removes an incomplete record from the end. Returns the last key; empty if there is none.
  Result<std::string> TruncateToLastRecord(RecordFormat format) const;
  // Durably replaces `target`, and takes over its permissions.
  Status Publish(const std::string& target, bool compress) const;

 private:
  const std::string path_;
  const Descriptor file_;
  const Status locked_;
};

}  // namespace decree::cli
