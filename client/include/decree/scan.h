// Rows in key order: page by page with Client::Scan, or all of them as a range with Client::Rows.
//
//   for (decree::Result<decree::Row>& row : db.Rows({.prefix = "order/"})) {
//     if (!row) return Fail(row.error().ToString());  // nothing follows
//     Use(row->key, row->value);
//   }
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "decree/types.h"

namespace decree {

struct Row {          // what a scan finds
  std::string key;    // whole, with the prefix that was asked for
  std::string value;  // empty if only keys were asked for
  Version version;    // for if_version of a write
  // Unset: never.
  std::optional<std::chrono::system_clock::time_point> expires_at{};
};
// `auto& [key, value, version] = row;` binds these three members only.
template <std::size_t kIndex, class RowType>
requires std::same_as<std::remove_cvref_t<RowType>, Row>
constexpr auto&& get(RowType&& row) {
  if constexpr (kIndex == 0) return std::forward<RowType>(row).key;
  if constexpr (kIndex == 1) return std::forward<RowType>(row).value;
  if constexpr (kIndex == 2) return std::forward<RowType>(row).version;
}

// Rows in the order of the scan. The next page begins after the last of them.
struct ScanPage {
  std::vector<Row> rows;  // fewer than the limit do not mean that nothing follows
  bool complete = false;  // nothing follows
};
struct ScanOptions {     // which rows; all conditions hold together
  std::string prefix{};  // only keys that start with it
  std::string start{};   // only keys from it on; empty: from the first
  std::string end{};     // only keys below it; empty: to the last
  std::string after{};   // only keys that follow it in the order of the scan
  // Rows of a page, 1..10,000. A page ends earlier where its keys and values reach 4 MiB, or if
  // reading takes long, but not before its first row. With this default, Client::Rows on a
  // snapshot or with another consistency starts at 4 rows, unless a bounded range lies in one
  // shard.
  std::uint32_t limit = 1000;
  bool keys_only = false;  // the values are left empty
  ReadOptions read{};      // its timeout is that of a whole page
  // Descending key order. `start` is still the lowest key and `end` the exclusive upper bound.
  bool reverse = false;
};

// Options of Client::DelPrefix. A timeout of zero means the client's default.
struct DelPrefixOptions {
  std::chrono::milliseconds timeout{0};  // of each request, so that any number of keys fits
  RetryPolicy retry = {};                // of each request
};

namespace detail {

struct ClientState;  // what moves with the client; shared with calls under way

}  // namespace detail

// An input range (std::ranges::input_range) that holds one page and waits for the next when that is
// used up. To be passed once, by one thread; it does not need its Client any more. An error is its
// last element.
//
// All rows show one instant. If they exceed one page, the range takes a snapshot before its first
// row, and holds it until its last page or its destruction. kSnapshotExpired: that was lost. So for
// the first few rows of a large range, give Client::Rows their number.
class RowRange {
 public:
  class Iterator {  // what a range-based for loop uses
   public:
    using value_type = Result<Row>;          // a row, or why there are no more
    using difference_type = std::ptrdiff_t;  // as the standard's iterators have

    explicit Iterator(RowRange* range) : range_(range) {}         // made by begin()
    Result<Row>& operator*() const { return *range_->current_; }  // may be moved from
    Iterator& operator++() {                                      // may wait for a page
      range_->Advance();
      return *this;
    }
    void operator++(int) { range_->Advance(); }                                   // the same
    bool operator==(std::default_sentinel_t) const { return !range_->current_; }  // at the end

   private:
    RowRange* range_;
  };

  // For Client::Rows. The caller takes at most `max_rows`.
  RowRange(std::shared_ptr<detail::ClientState> state, ScanOptions options, std::uint64_t max_rows);

  Iterator begin();  // waits for the first page; later calls stand where the range is
  std::default_sentinel_t end() const { return {}; }  // after the last row, or the error

 private:
  void Advance();
  Status ReadPage();

  std::shared_ptr<detail::ClientState> state_;
  ScanOptions options_;
  std::uint64_t rows_left_;  // that the caller may want after this page
  bool owns_snapshot_ = false;
  ScanPage page_;
  std::size_t next_ = 0;                // in the page
  std::optional<Result<Row>> current_;  // unset: before the first row, or after the last
};

// The first rows of a RowRange. Unlike std::views::take, it fetches no page after the last of them.
class LimitedRows {
 public:
  class Iterator {  // as RowRange::Iterator
   public:
    using value_type = Result<Row>;          // a row, or the error that ends the range
    using difference_type = std::ptrdiff_t;  // required of an iterator

    explicit Iterator(LimitedRows* range) : range_(range) {}           // made by begin()
    Result<Row>& operator*() const { return *range_->rows_.begin(); }  // may be moved from
    Iterator& operator++() {                                           // may wait for a page
      if (--range_->left_ > 0) ++range_->rows_.begin();
      return *this;
    }
    void operator++(int) { ++*this; }                     // the same
    bool operator==(std::default_sentinel_t end) const {  // may wait for the first page
      return range_->left_ == 0 || range_->rows_.begin() == end;
    }

   private:
    LimitedRows* range_;
  };

  // For Client::Rows.
  LimitedRows(RowRange rows, std::uint64_t max_rows) : rows_(std::move(rows)), left_(max_rows) {}

  Iterator begin() { return Iterator(this); }         // at the current row
  std::default_sentinel_t end() const { return {}; }  // after the last row, or the error

 private:
  RowRange rows_;
  std::uint64_t left_;
};

}  // namespace decree

template <>
struct std::tuple_size<decree::Row> : std::integral_constant<std::size_t, 3> {};  // see decree::get
template <std::size_t kIndex>
struct std::tuple_element<kIndex, decree::Row>  // so too
    : std::tuple_element<kIndex, std::tuple<std::string, std::string, decree::Version>> {};
