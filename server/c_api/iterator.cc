// Scans.
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "decree/c.h"
#include "server/c_api/arguments.h"
#include "server/c_api/errors.h"
#include "server/c_api/handles.h"

// NOLINTNEXTLINE(readability-identifier-naming): named by the C header.
struct decree_iterator_t {
  decree::RowRange rows;
  bool keys_only = false;
  std::optional<decree::c_api::OwnedRow> row;  // handed out; the range still points to it
};

namespace decree::c_api {
namespace {

// `source` is a Client or a Snapshot.
template <class Source>
Status StartScan(const Source& source, const decree_scan_options_t* options,
                 decree_iterator_t** iterator) {
  if (iterator == nullptr) return NullArgument("iterator");
  const auto scan = ToOptions(options);
  if (!scan) return scan.error();
  RowRange rows = source.Rows(*scan);
  const RowRange::Iterator first = rows.begin();
  if (first != std::default_sentinel && !*first) return (*first).error();
  *iterator = new decree_iterator_t{std::move(rows), scan->keys_only};
  return {};
}

}  // namespace

extern "C" {

int decree_scan(decree_t* db, const decree_scan_options_t* options, decree_iterator_t** iterator,
                decree_error_t** error) {
  SetOutput(iterator, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    return StartScan(db->client, options, iterator);
  });
}

int decree_snapshot_scan(const decree_snapshot_t* snapshot, const decree_scan_options_t* options,
                         decree_iterator_t** iterator, decree_error_t** error) {
  SetOutput(iterator, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (snapshot == nullptr) return NullArgument("snapshot");
    return StartScan(snapshot->reads, options, iterator);
  });
}

int decree_iterator_next(decree_iterator_t* iterator, const decree_row_t** row,
                         decree_error_t** error) {
  SetOutput(row, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (iterator == nullptr) return NullArgument("iterator");
    if (row == nullptr) return NullArgument("row");
    RowRange::Iterator position = iterator->rows.begin();
    if (iterator->row) ++position;
    iterator->row.reset();
    if (position == std::default_sentinel) return {};
    Result<Row>& next = *position;
    if (!next) return next.error();
    std::optional<std::string> value;
    if (!iterator->keys_only) value = std::move(next->value);
    *row = &iterator->row.emplace(next->key, std::move(value), next->version, next->expires_at);
    return {};
  });
}

void decree_iterator_free(decree_iterator_t* iterator) { delete iterator; }

}  // extern "C"
}  // namespace decree::c_api
