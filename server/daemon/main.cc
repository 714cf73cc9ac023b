// decreed: a thin wrapper around net::Server: flags, signals, log, exit codes.
#ifdef DECREE_MIMALLOC
#include <mimalloc.h>
#endif
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <optional>

#include "kv/base/cluster_name.h"
#include "kv/fs/file_limit.h"
#include "kv/fs/idle_release.h"
#include "server/daemon/config.h"
#include "server/daemon/daemon_log.h"
#include "server/daemon/orphaned_locks.h"
#include "server/daemon/recover.h"
#include "server/daemon/service_notify.h"
#include "server/embedded/backup_host.h"
#include "server/embedded/membership.h"
#include "server/net/address.h"
#include "server/net/memory_limit.h"
#include "server/net/server.h"

namespace decree {
namespace {

constexpr Duration kGrace = std::chrono::seconds(10);
constexpr int kReadySignal = SIGUSR1;  // from our own worker to the main thread

// What a worker tells the main thread.
struct Readiness {
  Status status;
  std::atomic<bool> known{false};
};

class Daemon {
 public:
  Daemon(std::vector<std::string> arguments, DaemonConfig config)
      : arguments_(std::move(arguments)),
        config_(std::move(config)),
        log_(OpenDaemonLog(config_.log_format, config_.log_level)) {}

  int Run();
  int Init();

 private:
  int Serve();
  int AwaitSignal();
  bool OnReady();
  int NextSignal();
  bool WritePortsFile() const;
  void ReadAgain();
  int Fail(const std::string& what, const Error& error);
  void Log(LogLevel level, const std::string& line) const {
    (server_ ? server_->log() : log_)(level, line);
  }

  const std::vector<std::string> arguments_;
  DaemonConfig config_;
  const LogSink log_;
  ServiceNotify notify_{::getenv};
  std::unique_ptr<net::Server> server_;
  std::unique_ptr<bulk::BackupScheduler> backups_;
  std::optional<WorkersPulse> pulse_;
  std::shared_ptr<Readiness> readiness_ = std::make_shared<Readiness>();
};

// A write touches fresh memory in all its steps, and each new page is a trap into the kernel: large
// ones make a write a sixth cheaper. MIMALLOC_LARGE_OS_PAGES=0 in the environment declines them.
// The allocator never returns large pages to the system, which only a large budget can afford.
void TuneAllocator([[maybe_unused]] std::uint64_t memory_bytes) {
#ifdef DECREE_MIMALLOC
  constexpr std::uint64_t kMinMemoryForLargePages = std::uint64_t{3} << 30;
  // It would take from a pool before it used transparent huge pages. A pool is meant for others.
  const bool large_pages = memory_bytes >= kMinMemoryForLargePages && !HasHugePagePool();
  mi_option_set_default(mi_option_large_os_pages, large_pages ? 1 : 0);
  // Only the thread that freed memory returns it after the delay, so an idle read thread keeps it.
  constexpr std::uint64_t kMinMemoryForDelayedRelease = std::uint64_t{512} << 20;
  // The default is shorter than the pauses of background work, which would get new pages for each
  // chunk of a move.
  constexpr long kLongReleaseDelayMs = 2000;
  const bool large = memory_bytes >= kMinMemoryForLargePages;
  if (!large && memory_bytes >= kMinMemoryForDelayedRelease) return;
  if (!large) store::release_thread_memory = [] { mi_collect(/*force=*/false); };
  [[maybe_unused]] const long delay_ms = large ? kLongReleaseDelayMs : 0;
#if MI_MALLOC_VERSION >= 212
  mi_option_set_default(mi_option_purge_delay, delay_ms);
#elif MI_MALLOC_VERSION >= 209
  mi_option_set_default(mi_option_decommit_delay, delay_ms);
#endif
#endif
}

sigset_t OurSignals() {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, kReadySignal}) sigaddset(&set, signal);
  return set;
}

// Where a browser on this machine finds it.
std::string DashboardNote(const net::ServerOptions& options, const net::ServerPorts& ports) {
  const auto& address = options.admin_http ? options.admin_http : options.http;
  const auto bound = net::ParseHostPort(address.value_or(""));
  if (!bound) return "";
  const bool any = bound->host == "0.0.0.0" || bound->host == "::";
  return std::string("; dashboard: http") + (options.tls_cert.empty() ? "" : "s") + "://" +
         net::ToString({any ? "localhost" : bound->host,
                        options.admin_http ? ports.admin_http : ports.http}) +
         "/ui/";
}

int Daemon::Fail(const std::string& what, const Error& error) {
  Log(LogLevel::kError, what + ": " + error.ToString());
  return error == Errc::kInvalidArgument ? 2 : 1;
}

int Daemon::Run() {
  for (const std::string& warning : config_.warnings) Log(LogLevel::kWarn, warning);
  net::ServerOptions options = config_.server;
  options.log = log_;
  options.on_fatal = [log = log_](const std::string& reason) {
    log(LogLevel::kError, "stopped by a failed internal check: " + reason);
    std::abort();
  };
  options.on_disks_lost = [log = log_](const std::string& reason) {
    log(LogLevel::kError, reason);
    ::_exit(1);
  };
  // No failure, if it happens while it serves: it ends in good order, and nothing starts it again.
  options.on_removed = [log = log_](const std::string& reason, bool before_start) {
    log(before_start ? LogLevel::kError : LogLevel::kWarn, reason);
    if (before_start) ::_exit(1);
    ::kill(::getpid(), SIGTERM);
  };
  auto server = net::Server::Create(std::move(options));
  if (!server) return Fail("cannot start", server.error());
  server_ = std::move(*server);
  // Of an earlier start: nobody else runs on these directories now.
  if (!config_.ports_file.empty()) std::remove(config_.ports_file.c_str());
  const net::ServerPorts ports = server_->ports();
  Log(LogLevel::kInfo, "decreed " DECREE_VERSION " listening for peers and clients on port " +
                           std::to_string(ports.rpc) + ", for HTTP on port " +
                           std::to_string(ports.http) + DashboardNote(config_.server, ports));
  Log(LogLevel::kInfo,
      "memory budget: " + std::to_string(config_.server.memory_bytes >> 20) + " MiB (--memory)");
  Log(LogLevel::kInfo, "worker threads: " + std::to_string(server_->workers()) + " (--workers)");
  const bool joins = !config_.server.join.empty() && config_.server.bootstrap_expect == 0;
  for (const std::string& given : config_.for_new_cluster) {
    if (!server_->rejoins() && !joins) break;
    const char* const why = server_->rejoins() ? "this node already has data"
                                               : "this node is joining an existing cluster";
    Log(LogLevel::kWarn,
        given + " is ignored: " + why + ", and the setting applies only to a new cluster");
  }
  return Serve();
}

int Daemon::Init() {
  for (const std::string& warning : config_.warnings) Log(LogLevel::kWarn, warning);
  net::ServerOptions options = config_.server;
  options.log = log_;
  options.on_fatal = [log = log_](const std::string& reason) { log(LogLevel::kError, reason); };
  const Result<ClusterId> cluster = net::Server::Init(std::move(options));
  if (!cluster) return Fail("cannot create a store", cluster.error());
  std::fputs(EscapeControls(WarnOfOtherOwners(config_.server.dirs)).c_str(), stderr);
  Log(LogLevel::kInfo, "created cluster " + ClusterName(*cluster) + " in " +
                           config_.server.dirs.front() + "; now start the node without --init");
  return 0;
}

int Daemon::Serve() {
  pulse_.emplace(*server_);
  server_->Start([readiness = readiness_](Status status) {
    readiness->status = std::move(status);
    readiness->known = true;
    ::kill(::getpid(), kReadySignal);
  });
  const int code = AwaitSignal();
  notify_.Stopping();
  ::signal(kReadySignal, SIG_IGN);  // a start that is cut off here is over, too
  ::signal(SIGHUP, SIG_IGN);        // whoever renews certificates just now means no end
  // From here on a second signal ends the process at once.
  for (const int signal : {SIGTERM, SIGINT}) ::signal(signal, [](int) { ::_exit(1); });
  const sigset_t set = OurSignals();
  ::pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
  // One that was taken for crashed has failed, so that its supervisor replaces it.
  const bool left =
      code != 0 || !config_.server.ephemeral ||
      (!server_->core().removed() && LeaveAtStop(*server_, config_.server.leave_timeout));
  const bool saved = code != 0 || !backups_ || server_->core().removed() || backups_->Finish();
  backups_.reset();
  server_->Stop(code == 0 ? kGrace : Duration{0});
  server_.reset();
  Log(LogLevel::kInfo, "stopped");
  return left && saved ? code : 1;
}

// Meanwhile a service manager that watches this process hears of it, as long as all workers get to
// their work: one that hangs is a reason to be started again.
int Daemon::NextSignal() {
  const sigset_t set = OurSignals();
  for (;;) {
    int signal = -1;
    if (!notify_.watchdog()) {
      if (::sigwait(&set, &signal) == 0) return signal;
      continue;
    }
    const auto wait =
        std::chrono::duration_cast<std::chrono::microseconds>(*notify_.watchdog() / 3);
    const timespec time{wait.count() / 1'000'000, wait.count() % 1'000'000 * 1'000};
    signal = ::sigtimedwait(&set, nullptr, &time);
    if (signal > 0) return signal;
    if (pulse_->Beat()) notify_.Alive();
  }
}

// Until the first SIGTERM or SIGINT, or until the node cannot start.
int Daemon::AwaitSignal() {
  for (;;) {
    const int signal = NextSignal();
    if (signal == kReadySignal && readiness_->known) {
      if (!OnReady()) return 1;
    } else if (signal == SIGHUP) {
      ReadAgain();
    } else if (signal == SIGTERM || signal == SIGINT) {
      Log(LogLevel::kInfo, "stopping: transferring leadership and finishing in-flight requests");
      return 0;
    }
  }
}

bool Daemon::OnReady() {
  if (!readiness_->status) {
    Fail("cannot serve", readiness_->status.error());
    return false;
  }
  const std::string who = "node " + ToString(server_->core().id()) + " of cluster " +
                          ClusterName(server_->core().cluster());
  Log(LogLevel::kInfo, who + " is serving");
  for (const std::string& dir : config_.server.dirs) {
    const Status begun = ReleaseOrphanedLocks(dir, *server_);
    if (!begun) Log(LogLevel::kError, "cannot release orphaned locks: " + begun.error().ToString());
  }
  auto backups = StartBackupScheduler(*server_, config_.server);
  if (!backups) {
    Fail("cannot start backups", backups.error());
    return false;
  }
  backups_ = *std::move(backups);
  if (!WritePortsFile()) return false;
  notify_.Ready(who);
  return true;
}

// A reader sees the whole file or none: it is renamed into place.
bool Daemon::WritePortsFile() const {
  const std::string& path = config_.ports_file;
  if (path.empty()) return true;
  const std::string temporary = path + "." + std::to_string(::getpid()) + ".tmp";
  std::ofstream file(temporary);
  const net::ServerPorts ports = server_->ports();
  file << "{\"rpc\":" << ports.rpc << ",\"http\":" << ports.http;
  if (ports.admin_http != 0) file << ",\"admin_http\":" << ports.admin_http;
  file << ",\"node\":" << server_->core().id().value << "}\n";
  file.close();
  if (file && std::rename(temporary.c_str(), path.c_str()) == 0) return true;
  Log(LogLevel::kError, "cannot write the ports file '" + path + "'");
  std::remove(temporary.c_str());
  return false;
}

void Daemon::ReadAgain() {
  const bool has_keys = !config_.server.tls_cert.empty() || !config_.server.auth_file.empty();
  if (has_keys) {
    const Status read = server_->ReadKeysAgain();
    if (read) Log(LogLevel::kInfo, "reloaded certificates and tokens");
    if (!read)
      Log(LogLevel::kError,
          "failed to reload certificates and tokens; keeping the previous ones: " +
              read.error().ToString());
  }
  if (config_.config_file.empty()) {
    if (has_keys) return;
    return Log(LogLevel::kInfo,
               "received SIGHUP, but there is no --config file, certificate or token file to "
               "reload; the node keeps running until SIGTERM or SIGINT");
  }
  const ConfigOutcome outcome = LoadConfig(arguments_, ::getenv);
  if (!outcome.run)
    return Log(LogLevel::kError, "failed to reload the configuration: " + outcome.text);
  SetDaemonLogLevel(outcome.config.log_level);
  const std::string& source = outcome.config.log_level_source;
  const bool overridden = source == "flag" || source.starts_with("environment");
  Log(LogLevel::kInfo, (overridden ? "kept the log level (" + source + "), which overrides "
                                   : "reloaded the log level from ") +
                           config_.config_file + "; changes to other settings need a restart");
}

std::vector<std::string> VariableNames() {
  std::vector<std::string> names;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable = *entry;
    names.emplace_back(variable.substr(0, variable.find('=')));
  }
  return names;
}

int Main(std::vector<std::string> arguments) {
  ConfigOutcome outcome = LoadConfig(arguments, ::getenv, VariableNames());
  if (!outcome.run) {
    for (const std::string& warning : outcome.config.warnings) {
      std::fputs(EscapeControls("decreed: warning: " + warning + "\n").c_str(), stderr);
    }
    std::fputs(outcome.text.c_str(), outcome.exit_code == 0 ? stdout : stderr);
    return outcome.exit_code;
  }
  TuneAllocator(outcome.config.server.memory_bytes);
  // Blocked before any thread is there: all threads inherit it, and the main thread takes them.
  const sigset_t set = OurSignals();
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
  store::RaiseOpenFileLimit();  // every replica holds a few files open
  if (!outcome.config.recover.empty()) {
    std::fputs(EscapeControls(WarnOfOtherOwners(outcome.config.server.dirs)).c_str(), stderr);
    const RecoverOutcome recovered = Recover(outcome.config);
    std::fputs(EscapeControls(recovered.text).c_str(), recovered.exit_code == 0 ? stdout : stderr);
    return recovered.exit_code;
  }
  const bool init = outcome.config.server.init;
  Daemon daemon(std::move(arguments), std::move(outcome.config));
  return init ? daemon.Init() : daemon.Run();
}

}  // namespace
}  // namespace decree

int main(int argc, char** argv) {
  return decree::Main(std::vector<std::string>(argv + 1, argv + argc));
}
