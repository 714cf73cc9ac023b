#include "server/node/admin/admin_memory.h"

#include <xxhash.h>

#include <utility>

#include "server/node/admin/admin_service.h"

namespace decree::node {
namespace {

constexpr std::size_t kLargestAnswer = std::size_t{16} << 10;  // a plan that is shown is larger

std::string HashOf(const std::string& text) {
  const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
  XXH128_canonical_t canonical;
  XXH128_canonicalFromHash(&canonical, hash);
  return {reinterpret_cast<const char*>(canonical.digest), sizeof canonical.digest};
}

}  // namespace

std::optional<AdminMemory::Done> AdminMemory::Admit(const AdminRequest& request, Done done) {
  const rebalance::PlacementState* state = port_->state();
  const bool changes = request.method == "POST" || request.method == "DELETE";
  if (request.once.empty() || !changes || !state) return done;
  const std::string name = HashOf(request.method + ' ' + request.target + '\n' + request.once);
  const std::string asked = HashOf(request.body);
  const auto another = [&done] {
    done(AdminProblem(Errc::kImpossible,
                      "this idempotency key was used for another request; use a new key"));
  };
  if (const auto* known = state->Answer(name, port_->Time())) {
    known->request == asked ? done({known->status, known->location, known->body, {}}) : another();
    return std::nullopt;
  }
  const auto [open, fresh] = open_.try_emplace(name, Open{asked, {}});
  if (open->second.request != asked) {
    another();
    return std::nullopt;
  }
  open->second.waiting.push_back(std::move(done));
  if (!fresh) return std::nullopt;
  return [this, name](const AdminResponse& answer) { OnAnswer(name, answer); };
}

void AdminMemory::OnAnswer(const std::string& name, const AdminResponse& answer) {
  const bool accepted = answer.status < 300 && answer.body.size() <= kLargestAnswer;
  if (!accepted) return Finish(name, answer);
  rebalance::RememberAnswer memory{
      name, open_.at(name).request, answer.status, answer.location, answer.body, 0};
  port_->Propose(std::move(memory),
                 [this, name, answer](const CommandResult&) { Finish(name, answer); });
}

void AdminMemory::Finish(const std::string& name, const AdminResponse& answer) {
  const auto open = open_.extract(name);
  for (const Done& done : open.mapped().waiting) done(answer);
}

}  // namespace decree::node
