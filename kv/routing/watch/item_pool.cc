#include "kv/routing/watch/item_pool.h"

#include "kv/base/check.h"

namespace decree {

std::size_t SizeOf(const WatchItem& item) {
  return sizeof item + item.key.size() + item.value.size();
}

WatchItemPtr ItemPool::Make(WatchItem item) {
  const bool large = item.value.size() >= kLargeItemBytes;
  if (large) {
    WatchItemPtr known = live_->large[{item.version, item.key}].lock();
    if (known && known->value == item.value && known->expiry == item.expiry &&
        known->time_ms == item.time_ms) {
      return known;
    }
  }
  live_->bytes += SizeOf(item);
  WatchItemPtr made(new WatchItem(std::move(item)), [live = live_, large](const WatchItem* gone) {
    live->bytes -= SizeOf(*gone);
    if (large) live->large.erase({gone->version, gone->key});
    delete gone;
  });
  if (large) live_->large[{made->version, made->key}] = made;
  return made;
}

WatchItemPtr ItemPool::MakeEvent(const WatchResult& result, std::size_t index) {
  DECREE_CHECK(index < result.events.size());
  const KeyEvent& event = result.events[index];
  const bool put = event.kind == KeyEventKind::kPut;
  const std::vector<WallMs>& times = result.times->of_events;
  return Make({put ? WatchItemKind::kPut : WatchItemKind::kDelete, event.key, event.value,
               event.version,
               index < result.expiries.size() ? result.expiries[index] : EventExpiry(),
               index < times.size() ? times[index] : 0});
}

}  // namespace decree
