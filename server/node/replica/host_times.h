// How long the requests and the steps of a worker's shards take.
#pragma once

#include <cstdint>

#include "kv/base/histogram.h"

namespace decree::node {

struct HostTimes {
  // From arrival to answer, of those that succeeded; of a part of them, if there are many.
  Histogram reads;
  Histogram writes;
  Histogram commits;  // from the proposal of a batch until it is chosen
  Histogram applies;  // of what was chosen, to the rows
  Histogram worker_delays;  // how late a timer ran, sampled while requests arrive
  // All that arrived.
  std::uint64_t reads_asked = 0;
  std::uint64_t writes_asked = 0;
  std::uint64_t elections_won = 0;
  std::uint64_t transactions = 0;  // batches across shards that were coordinated here
  std::uint64_t transaction_retries = 0;
  std::uint64_t lock_waits = 0;

  void Merge(const HostTimes& others) {
    reads.Merge(others.reads);
    writes.Merge(others.writes);
    commits.Merge(others.commits);
    applies.Merge(others.applies);
    worker_delays.Merge(others.worker_delays);
    reads_asked += others.reads_asked;
    writes_asked += others.writes_asked;
    elections_won += others.elections_won;
    transactions += others.transactions;
    transaction_retries += others.transaction_retries;
    lock_waits += others.lock_waits;
  }
};

}  // namespace decree::node
