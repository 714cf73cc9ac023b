// SQLite in WAL mode. It has one connection, so threads take turns.
#ifdef DECREE_WITH_SQLITE
#include <benchmark/benchmark.h>
#include <sqlite3.h>

#include <mutex>

#include "bench/micro/stores/store.h"

namespace decree::bench {
namespace {

class SqliteStore final : public Store {
 public:
  explicit SqliteStore(const std::string& directory) {
    Require(sqlite3_open((directory + "/data.sqlite").c_str(), &db_) == SQLITE_OK, "open SQLite");
    Execute("PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; PRAGMA cache_size=-131072");
    Execute("CREATE TABLE kv(key BLOB PRIMARY KEY, value BLOB) WITHOUT ROWID");
    get_ = Prepare("SELECT value FROM kv WHERE key = ?");
    put_ = Prepare("REPLACE INTO kv VALUES(?, ?)");
    scan_ = Prepare("SELECT value FROM kv WHERE key >= ? ORDER BY key");
  }
  ~SqliteStore() override {
    for (sqlite3_stmt* statement : {get_, put_, scan_}) sqlite3_finalize(statement);
    sqlite3_close(db_);
  }

  bool Get(const std::string& key) override {
    const std::lock_guard lock(mutex_);
    return Run(get_, key, 1) == 1;
  }
  void Write(const Keys& keys) override {
    const std::lock_guard lock(mutex_);
    Execute("BEGIN");
    for (const std::string& key : keys) {
      const std::string value = RandomValue();
      sqlite3_bind_blob64(put_, 2, value.data(), value.size(), nullptr);
      Run(put_, key, 1);
    }
    Execute("COMMIT");
  }
  std::size_t Scan(const std::string& start, std::size_t rows) override {
    const std::lock_guard lock(mutex_);
    return Run(scan_, start, rows);
  }

 private:
  void Execute(const char* sql) {
    Require(sqlite3_exec(db_, sql, nullptr, nullptr, nullptr) == SQLITE_OK, sql);
  }
  sqlite3_stmt* Prepare(const char* sql) {
    sqlite3_stmt* statement = nullptr;
    Require(sqlite3_prepare_v2(db_, sql, -1, &statement, nullptr) == SQLITE_OK, sql);
    return statement;
  }
  static std::size_t Run(sqlite3_stmt* statement, const std::string& key, std::size_t rows) {
    sqlite3_bind_blob64(statement, 1, key.data(), key.size(), nullptr);
    std::size_t found = 0;
    for (; found < rows && sqlite3_step(statement) == SQLITE_ROW; ++found) {
      std::string copy(static_cast<const char*>(sqlite3_column_blob(statement, 0)),
                       kStoreValueBytes);
      benchmark::DoNotOptimize(copy);
    }
    Require(sqlite3_reset(statement) == SQLITE_OK, "run an SQLite statement");
    return found;
  }

  std::mutex mutex_;
  sqlite3* db_ = nullptr;
  sqlite3_stmt* get_ = nullptr;
  sqlite3_stmt* put_ = nullptr;
  sqlite3_stmt* scan_ = nullptr;
};

}  // namespace

std::unique_ptr<Store> OpenSqliteStore(const std::string& directory) {
  return std::make_unique<SqliteStore>(directory);
}

}  // namespace decree::bench
#endif
