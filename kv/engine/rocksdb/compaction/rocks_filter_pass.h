// Takes every table of a database through its compaction filter, a few at a time and within their
// level. CompactRange would rewrite a row once per level. Small steps also let the halves of a
// split take turns, so that the tables which they share are freed early.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

namespace decree::store {

class FilterPass {
 public:
  // Compacts on the calling thread. Aborted: other compactions are in the way, so call it again.
  rocksdb::Status Step(rocksdb::DB& db);
  bool finished() const { return finished_; }

 private:
  rocksdb::Status FindLastFile(rocksdb::DB& db);

  bool started_ = false;
  bool finished_ = false;
  std::uint64_t last_file_ = 0;  // later tables were written under the filter
};

}  // namespace decree::store
