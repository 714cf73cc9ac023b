#include "server/node/control/state/token_keeper.h"

#include <utility>

namespace decree::node {

void TokenKeeper::Start(rebalance::TokenList told) {
  for (Catalog* catalog : catalogs_->Working()) {
    Result<std::optional<rebalance::TokenList>> kept = catalog->LoadTokens();
    if (!kept) {
      catalogs_->Fail(catalog->disk(), kept.error());
    } else if (*kept && (*kept)->version > known_.version) {
      known_ = *std::move(*kept);
    }
  }
  saved_version_ = known_.version;
  TellDoors();
  if (!known_.tokens.empty()) Save();  // a disk may be new
  Offer(std::move(told));
}

// A later epoch of the placement group alone is no news: what is saved may have an earlier one.
void TokenKeeper::Offer(rebalance::TokenList told) {
  if (told.version <= known_.version) return;
  const bool news = told.tokens != known_.tokens;
  known_ = std::move(told);
  if (!news && unfinished_saves_ == 0) saved_version_ = known_.version;
  if (!news) return;
  TellDoors();
  Save();
}

void TokenKeeper::Save() {
  ++unfinished_saves_;
  catalogs_->WriteAll(
      catalogs_->Working(), [list = known_](Catalog& catalog) { return catalog.SaveTokens(list); },
      [this](const Catalogs::Outcomes& outcomes) {
        if (--unfinished_saves_ == 0) saved_version_ = known_.version;
        if (node_->stopping) return;
        for (const auto& [catalog, saved] : outcomes) {
          if (saved || saved.error() == Errc::kBusy) continue;  // a restart fetches the newer list
          catalogs_->Fail(catalog->disk(), saved.error());
        }
      });
}

void TokenKeeper::TellDoors() const {
  if (node_->config.on_tokens) node_->config.on_tokens(known_.tokens);
}

}  // namespace decree::node
