// The demo's last screen.
#include <iostream>

#include "bench/demo/demo.h"

namespace decree::cli {
namespace {

void Judge(DemoReport& report, const std::string& what, const Verdict& verdict,
           std::uint64_t expected) {
  for (const std::string& complaint : verdict.complaints) report.Problem(what + ": " + complaint);
  if (verdict.compared < expected) report.Problem(what + ": verification is incomplete");
}

}  // namespace

void Demo::Summarize() {
  std::ostream& out = context_.out;
  DemoReport& report = report_;
  out << "\nsummary\n";
  const double rate =
      report.import_seconds > 0 ? static_cast<double>(report.records) / report.import_seconds : 0;
  out << "  records   " << FormatCount(static_cast<double>(report.records)) << " ("
      << static_cast<int>(report.megabytes) << " MB) imported in "
      << FormatSeconds(report.import_seconds) << ", " << FormatCount(rate) << "/s\n";
  out << "  moves     " << report.moves_done << " done, " << report.moves_rolled_back
      << " rolled back, " << FormatBytes(report.moved_bytes) << " in "
      << FormatSeconds(report.moving_seconds) << "; longest write pause " << report.longest_pause_ms
      << " ms\n";
  out << "  replicas  " << report.spread << '\n';
  if (report.writes_resumed_seconds >= 0) {
    out << "  kill -9   64 writes across the shards completed within "
        << FormatSeconds(report.writes_resumed_seconds) << '\n';
  }
  if (load_) std::ranges::copy(load_->Print(out), std::back_inserter(report.problems));
  out << "  read back " << FormatCount(static_cast<double>(report.read_back.compared))
      << " records through the client (" << report.read_back.wrong << " wrong), "
      << FormatCount(static_cast<double>(report.over_http.compared)) << " over HTTP ("
      << report.over_http.wrong << " wrong), "
      << FormatCount(static_cast<double>(report.written.compared)) << " keys written under load ("
      << report.written.wrong << " wrong)\n";
  out << "  digests   " << report.digests.compared << " shards compared, " << report.digests.wrong
      << " differ\n";
  Judge(report, "read back", report.read_back, report.records);
  Judge(report, "over HTTP", report.over_http, 1);
  Judge(report, "digests", report.digests, args_.shards);
  if (report.moves_done == 0) report.Problem("no shard was moved");
  for (const std::string& problem : report.problems) out << "  PROBLEM   " << problem << '\n';
  out << (report.problems.empty() ? "all checks passed" : "some checks failed, see above") << "; ";
}

}  // namespace decree::cli
