// Tokens of the cluster: bearer tokens that all nodes take, changed by decree.
#include <algorithm>

#include "rebalance/placement/refusal.h"

namespace decree::rebalance {

// Two of one hash would be one token with two meanings.
CommandResult PlacementState::On(const SetToken& change, const Moment& now) {
  const TokenEntry& token = change.token;
  if (const Status sound = CheckToken(token); !sound) return Refuse(sound.error());
  const auto known = tokens_.find(token.name);
  if (known != tokens_.end() && known->second == token) return Accept();
  const auto twin = std::find_if(tokens_.begin(), tokens_.end(), [&](const auto& other) {
    return other.first != token.name && other.second.hash == token.hash;
  });
  if (twin != tokens_.end()) {
    return Refuse(Errc::kConflict, "this is the token of " + twin->first + " already");
  }
  if (known == tokens_.end() && tokens_.size() >= kMostTokens) {
    return Refuse(Errc::kImpossible,
                  "there are " + std::to_string(kMostTokens) + " tokens, and no room for more");
  }
  CommandResult result = Accept();
  result.created = known == tokens_.end();
  if (!result.created && known->second.hash != token.hash) {
    result.detail = "the token that " + token.name + " had counts no more";
  }
  tokens_[token.name] = token;
  TouchToken(token.name, now);
  return result;
}

CommandResult PlacementState::On(const DropToken& change, const Moment& now) {
  if (tokens_.erase(change.name) == 0) {
    return Refuse(Errc::kNotFound, "there is no token of that name");
  }
  TouchToken(change.name, now);
  return Accept();
}

TokenList PlacementState::Tokens() const {
  TokenList list{tokens_version(), {}};
  for (const auto& [name, token] : tokens_) list.tokens.push_back(token);
  return list;
}

}  // namespace decree::rebalance
