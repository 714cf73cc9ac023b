#include "server/net/http/handlers/metrics_page.h"

#include <memory>
#include <utility>

namespace decree::net {

// Goes once round the workers, each adds what it counted, and ends where the answer is wanted.
struct MetricsPage::Round {
  MetricsPage* page;
  std::size_t home;
  std::function<void(std::string)> done;
  HttpMetrics sum;

  static void Visit(const std::shared_ptr<Round>& round, std::size_t at) {
    Runtime& runtime = round->page->runtime_;
    if (at == runtime.size()) return AskNode(round);
    runtime.executor(at).Post([round, at] {
      round->sum.Merge(round->page->counted_[at]);
      Visit(round, at + 1);
    });
  }
  static void AskNode(const std::shared_ptr<Round>& round) {
    round->page->door_.Figures([round](const node::NodeFigures& figures) {
      round->page->runtime_.executor(round->home).Post([round, figures] {
        round->Finish(figures);
      });
    });
  }
  void Finish(const node::NodeFigures& figures) {
    const NodeDoor& door = page->door_;
    const Duration up = page->runtime_.executor(home).Now() - page->opened_;
    const bool ready = door.ready() && door.WhyRefusesClients().empty();
    const NodeFacts facts{std::chrono::duration<double>(up).count(), DECREE_VERSION,
                          door.id().value, ready, door.CertificateEnds()};
    done(ToPrometheus(sum, facts, figures, ProcessFigures::Now()));
  }
};

void MetricsPage::Tell(std::size_t worker, std::function<void(std::string)> done) {
  Round::Visit(std::make_shared<Round>(Round{this, worker, std::move(done), {}}), 0);
}

}  // namespace decree::net
