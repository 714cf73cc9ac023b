// LMDB with one transaction per call.
#ifdef DECREE_WITH_LMDB
#include <benchmark/benchmark.h>
#include <lmdb.h>

#include "bench/micro/stores/store.h"

namespace decree::bench {
namespace {

class LmdbStore final : public Store {
 public:
  explicit LmdbStore(const std::string& directory) {
    Require(mdb_env_create(&env_) == 0 && mdb_env_set_mapsize(env_, std::size_t{64} << 30) == 0 &&
                mdb_env_open(env_, directory.c_str(), 0, 0600) == 0,
            "open LMDB");
    Transact(0, [this](MDB_txn* txn) { return mdb_dbi_open(txn, nullptr, 0, &table_); });
  }
  ~LmdbStore() override { mdb_env_close(env_); }

  bool Get(const std::string& key) override {
    bool found = false;
    Transact(MDB_RDONLY, [&](MDB_txn* txn) {
      MDB_val name = ViewOf(key);
      MDB_val value{};
      found = mdb_get(txn, table_, &name, &value) == 0;
      if (found) Copy(value);
      return 0;
    });
    return found;
  }
  void Write(const Keys& keys) override {
    Transact(0, [&](MDB_txn* txn) {
      for (const std::string& key : keys) {
        const std::string bytes = RandomValue();
        MDB_val name = ViewOf(key);
        MDB_val value = ViewOf(bytes);
        if (const int error = mdb_put(txn, table_, &name, &value, 0)) return error;
      }
      return 0;
    });
  }
  std::size_t Scan(const std::string& start, std::size_t rows) override {
    std::size_t found = 0;
    Transact(MDB_RDONLY, [&](MDB_txn* txn) {
      MDB_cursor* cursor = nullptr;
      if (const int error = mdb_cursor_open(txn, table_, &cursor)) return error;
      MDB_val name = ViewOf(start);
      for (MDB_val value{}; found < rows; ++found) {
        if (mdb_cursor_get(cursor, &name, &value, found == 0 ? MDB_SET_RANGE : MDB_NEXT) != 0)
          break;
        Copy(value);
      }
      mdb_cursor_close(cursor);
      return 0;
    });
    return found;
  }

 private:
  static MDB_val ViewOf(const std::string& text) {
    return {text.size(), const_cast<char*>(text.data())};
  }
  static void Copy(const MDB_val& value) {
    std::string copy(static_cast<const char*>(value.mv_data), value.mv_size);
    benchmark::DoNotOptimize(copy);
  }
  template <class Work>
  void Transact(unsigned flags, const Work& work) {
    MDB_txn* txn = nullptr;
    Require(mdb_txn_begin(env_, nullptr, flags, &txn) == 0, "begin an LMDB transaction");
    const int error = work(txn);
    Require(mdb_txn_commit(txn) == 0 && error == 0, "run an LMDB transaction");
  }

  MDB_env* env_ = nullptr;
  MDB_dbi table_ = 0;
};

}  // namespace

std::unique_ptr<Store> OpenLmdbStore(const std::string& directory) {
  return std::make_unique<LmdbStore>(directory);
}

}  // namespace decree::bench
#endif
