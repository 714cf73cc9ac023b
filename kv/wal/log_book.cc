#include "kv/wal/log_book.h"

#include <algorithm>

namespace decree::store {

void LogBook::AddSegment(std::uint64_t segment) { segments_[segment]; }

void LogBook::Add(ReplicaKey key, LogPlace place, const consensus::Persist& record) {
  Share& share = segments_[place.segment][key];
  for (const auto& vote : record.votes) place.highest = std::max(place.highest, vote.slot);
  for (const auto& chosen : record.chosen) place.highest = std::max(place.highest, chosen.slot);
  share.highest = std::max(share.highest, place.highest);
  if (!record.votes.empty() || !record.chosen.empty()) share.bytes += place.bytes;

  const auto [it, fresh] = replicas_.try_emplace(key);
  ReplicaState& state = it->second;
  if (fresh) state.has_places = recovering_;
  if (record.promised && *record.promised >= state.promised) {
    state.promised = *record.promised;
    state.promised_at = place.segment;
  }
  if (record.watermark && record.watermark >= state.watermark) {
    state.watermark = record.watermark;
    state.watermark_at = place.segment;
  }
  if (!state.has_places || !place.highest) return;  // HeadOf covers a record without slots
  const bool one_vote = record.votes.size() == 1 && record.chosen.empty();
  if (one_vote && record.votes.front().decree == consensus::Decree{}) {
    state.barriers.push_back({place.highest, record.votes.front().ballot});
  } else {
    state.places.push_back(place);
  }
}

// Kept as durably as a promise: recovery must know what the rows have to hold (P9).
void LogBook::Trim(ReplicaKey key, Slot slot, std::uint64_t segment) {
  const auto [it, fresh] = replicas_.try_emplace(key);
  if (fresh) it->second.has_places = recovering_;
  if (slot < it->second.trimmed) return;
  it->second.trimmed = slot;
  it->second.trimmed_at = segment;
  segments_[segment][key];
}

void LogBook::Forget(ReplicaKey key) {
  replicas_.erase(key);
  for (auto& [segment, shares] : segments_) shares.erase(key);
}

void LogBook::Drop(std::uint64_t segment) {
  segments_.erase(segment);
  for (auto& [key, state] : replicas_) {
    std::erase_if(state.places, [&](const LogPlace& place) { return place.segment == segment; });
  }
}

bool LogBook::Live(ReplicaKey key, const Share& share) const {
  return share.highest > TrimmedTo(key);
}

std::uint64_t LogBook::LiveBytes(std::uint64_t segment) const {
  std::uint64_t bytes = 0;
  for (const auto& [key, share] : segments_.at(segment)) {
    if (Live(key, share)) bytes += share.bytes;
  }
  return bytes;
}

std::optional<ReplicaKey> LogBook::LargestShare(std::uint64_t segment) const {
  std::optional<ReplicaKey> largest;
  std::uint64_t most = 0;
  for (const auto& [key, share] : segments_.at(segment)) {
    if (!Live(key, share) || share.bytes <= most) continue;
    most = share.bytes;
    largest = key;
  }
  return largest;
}

bool LogBook::NeedsSlots(std::uint64_t segment, ReplicaKey key) const {
  const auto& shares = segments_.at(segment);
  const auto it = shares.find(key);
  return it != shares.end() && Live(key, it->second);
}

Slot LogBook::TrimmedTo(ReplicaKey key) const {
  const auto it = replicas_.find(key);
  return it == replicas_.end() ? Slot{} : it->second.trimmed;
}

std::vector<LogBook::State> LogBook::States(std::uint64_t segment) const {
  std::vector<State> states;
  for (const auto& [key, share] : segments_.at(segment)) {
    const auto it = replicas_.find(key);
    if (it == replicas_.end()) continue;
    const ReplicaState& state = it->second;
    const bool newest = state.promised_at == segment || state.watermark_at == segment ||
                        state.trimmed_at == segment;
    if (!newest) continue;
    consensus::Persist record;
    if (state.promised) record.promised = state.promised;
    record.watermark = state.watermark;
    states.push_back({key, std::move(record), state.trimmed});
  }
  std::ranges::sort(states, {}, &State::key);
  return states;
}

std::vector<ReplicaKey> LogBook::Replicas() const {
  std::vector<ReplicaKey> keys;
  for (const auto& [key, state] : replicas_) keys.push_back(key);
  std::ranges::sort(keys);
  return keys;
}

const std::vector<LogPlace>* LogBook::PlacesOf(ReplicaKey key) const {
  const auto it = replicas_.find(key);
  return it == replicas_.end() || !it->second.has_places ? nullptr : &it->second.places;
}

consensus::Persist LogBook::BarriersOf(ReplicaKey key) const {
  consensus::Persist record;
  const auto it = replicas_.find(key);
  if (it == replicas_.end()) return record;
  record.votes.reserve(it->second.barriers.size());
  for (const auto& [slot, ballot] : it->second.barriers) {
    if (slot > it->second.trimmed) record.votes.push_back({slot, ballot, {}});
  }
  return record;
}

// A trimmed record adds nothing to HeadOf, and most records of a full log are trimmed.
void LogBook::EndRecovery() {
  recovering_ = false;
  for (auto& [key, state] : replicas_) {
    const Slot trimmed = state.trimmed;
    if (!trimmed) continue;
    std::erase_if(state.places, [&](const LogPlace& place) { return place.highest <= trimmed; });
  }
}

void LogBook::ForgetPlaces(ReplicaKey key) {
  const auto it = replicas_.find(key);
  if (it == replicas_.end()) return;
  it->second.has_places = false;
  it->second.places = {};
  it->second.barriers = {};
}

std::vector<std::uint64_t> LogBook::SegmentsOf(ReplicaKey key) const {
  std::vector<std::uint64_t> segments;
  for (const auto& [segment, shares] : segments_) {
    const auto share = shares.find(key);
    if (share != shares.end() && Live(key, share->second)) segments.push_back(segment);
  }
  return segments;
}

consensus::Persist LogBook::HeadOf(ReplicaKey key) const {
  consensus::Persist head;
  const auto it = replicas_.find(key);
  if (it == replicas_.end()) return head;
  if (it->second.promised) head.promised = it->second.promised;
  head.watermark = it->second.watermark;
  return head;
}

}  // namespace decree::store
