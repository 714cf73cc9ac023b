// What a chosen slot does to the rows of one replica, in a real RocksDB.
#include <benchmark/benchmark.h>

#include <memory>
#include <string>
#include <vector>

#include "bench/micro/fresh_disk.h"
#include "kv/api/payload.h"
#include "kv/state/state_machine.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kClient = 7;
constexpr std::uint64_t kKeys = 10'000;

// The slots of one shard, one after the other.
class Slots {
 public:
  consensus::ChosenDecree Next(std::vector<Command> commands) {
    consensus::ChosenDecree chosen;
    chosen.slot = Slot{++slot_};
    chosen.decree.kind = consensus::DecreeKind::kCommandBatch;
    const CommandBatch batch{1'700'000'000'000 + slot_, std::move(commands)};
    chosen.decree.payload = std::make_shared<const std::string>(EncodePayload(batch));
    return chosen;
  }
  Command Put() {
    Command put;
    put.key = "user/" + std::to_string(++puts_ * 7919 % kKeys);
    put.value = std::string(256, 'v');
    put.session = {kClient, puts_, puts_ > 64 ? puts_ - 64 : 0, opened};
    return put;
  }
  std::uint64_t opened = 0;

 private:
  std::uint64_t slot_ = 0;
  std::uint64_t puts_ = 0;
};

// Slots of `commands` puts of 256 bytes each, under a session as every client's.
void Apply(benchmark::State& state) {
  const FreshDisk disk;
  if (disk.get() == nullptr) return state.SkipWithError("cannot open the disk");
  const auto rows = disk.get()->OpenRows({ShardId{1}, ReplicaId{1}});
  if (!rows) return state.SkipWithError("cannot open the database");
  consensus::Config genesis;
  genesis.epoch = Epoch{1};
  genesis.start = Slot{1};
  genesis.voters = {{ReplicaId{1}, NodeId{1}}};
  const auto machine = KvMachine::Open(**rows, genesis);
  Slots slots;
  Command open;
  open.kind = CommandKind::kOpenSession;
  open.session.client = kClient;
  const auto opened = (*machine)->Apply({slots.Next({open})});
  if (!opened) return state.SkipWithError("cannot open a session");
  slots.opened = opened->front().results.front().version;
  for (auto _ : state) {
    state.PauseTiming();
    std::vector<Command> commands;
    for (std::int64_t i = 0; i < state.range(0); ++i) commands.push_back(slots.Put());
    const std::vector<consensus::ChosenDecree> chosen{slots.Next(std::move(commands))};
    state.ResumeTiming();
    const auto applied = (*machine)->Apply(chosen);
    if (!applied || applied->front().results.back().code != Errc::kOk) {
      return state.SkipWithError("a put was refused");
    }
  }
  state.SetItemsProcessed(state.iterations() * state.range(0));
}
BENCHMARK(Apply)->ArgName("commands")->Arg(1)->Arg(16)->Arg(64);

}  // namespace
}  // namespace decree::store
