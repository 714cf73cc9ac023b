#include "server/net/node_settings.h"

#include <algorithm>
#include <boost/algorithm/string/join.hpp>
#include <charconv>
#include <chrono>
#include <cmath>
#include <sstream>
#include <utility>

#include "kv/base/byte_size.h"
#include "kv/base/duration_text.h"
#include "kv/base/format_level.h"
#include "server/net/memory_limit.h"
#include "server/node/common/memory_budget.h"

namespace decree {
namespace {

// Each struct is one way to write a value. Its Parse leaves the field alone if it refuses the text.
namespace syntax {

struct Text {
  static constexpr SettingKind kKind = SettingKind::kText;
  static ExpectedValue Parse(std::string_view text, std::string& field) {
    field = text;
    return {};
  }
  static std::string Format(const std::string& field) { return field; }
};

// An empty address is kept, so that CheckOptions refuses it instead of closing the port.
struct Address {
  static constexpr SettingKind kKind = SettingKind::kText;
  static ExpectedValue Parse(std::string_view text, std::optional<std::string>& field) {
    field = text;
    return {};
  }
  static std::string Format(const std::optional<std::string>& field) { return field.value_or(""); }
};

// --print-config writes an unset address as an empty one.
struct OptionalAddress : Address {
  static ExpectedValue Parse(std::string_view text, std::optional<std::string>& field) {
    field = text.empty() ? std::nullopt : std::optional<std::string>(text);
    return {};
  }
};

// Each text is one item, because a path may contain a comma.
struct Paths {
  static constexpr SettingKind kKind = SettingKind::kList;
  static ExpectedValue Parse(std::string_view text, std::vector<std::string>& field) {
    if (text.empty()) return "a path";
    field.emplace_back(text);
    return {};
  }
  static std::string Format(const std::vector<std::string>& field) {
    return boost::algorithm::join(field, ",");
  }
};

struct List : Paths {
  static ExpectedValue Parse(std::string_view text, std::vector<std::string>& field) {
    const std::vector<std::string> items = SplitList(text);
    if (items.empty()) return "one item, or several with commas between them";
    field.insert(field.end(), items.begin(), items.end());
    return {};
  }
};

// Its flag takes no value.
struct Switch {
  static constexpr SettingKind kKind = SettingKind::kSwitch;
  static ExpectedValue Parse(std::string_view text, bool& field) {
    const std::optional<bool> on = ParseSwitch(text);
    if (!on) return "true or false, on or off";
    field = *on;
    return {};
  }
  static std::string Format(bool field) { return field ? "true" : "false"; }
};

// Its flag takes a value, so that it can say either.
struct OnOff : Switch {
  static constexpr SettingKind kKind = SettingKind::kText;
  static std::string Format(bool field) { return field ? "on" : "off"; }
};

struct Number {
  static constexpr SettingKind kKind = SettingKind::kNumber;
  template <class Unsigned>
  static ExpectedValue Parse(std::string_view text, Unsigned& field) {
    std::uint32_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size()) {
      return "an unsigned integer of at most " + std::to_string(UINT32_MAX);
    }
    field = number;
    return {};
  }
  static std::string Format(std::uint64_t field) { return std::to_string(field); }
};

// A duration as a number. The setting's name ends with the unit of its field.
template <class Unit>
struct Count {
  static constexpr SettingKind kKind = SettingKind::kNumber;
  static ExpectedValue Parse(std::string_view text, Unit& field) {
    std::uint32_t count = 0;
    ExpectedValue expected = Number::Parse(text, count);
    if (expected.empty()) field = Unit(count);
    return expected;
  }
  static std::string Format(Unit field) { return std::to_string(field.count()); }
};
using Milliseconds = Count<std::chrono::milliseconds>;
using Seconds = Count<std::chrono::seconds>;

struct Duration {
  static constexpr SettingKind kKind = SettingKind::kText;
  static ExpectedValue Parse(std::string_view text, std::chrono::milliseconds& field) {
    constexpr std::chrono::duration<double, std::milli> kLongest = std::chrono::days(36'500);
    const std::optional<double> ms = ParseMilliseconds(text);
    if (!ms || *ms > kLongest.count()) return "a duration such as 30s, 5m or 1h30m, up to 36500d";
    field =
        std::chrono::milliseconds(std::llround(*ms > 0 ? std::max(*ms, 1.0) : 0));  // 0 is special
    return {};
  }
  static std::string Format(std::chrono::milliseconds field) {
    using Unit = std::pair<std::int64_t, const char*>;
    if (field.count() == 0) return "0s";
    for (const auto& [ms, name] :
         {Unit(86'400'000, "d"), Unit(3'600'000, "h"), Unit(60'000, "m"), Unit(1'000, "s")}) {
      if (field.count() % ms == 0) return std::to_string(field.count() / ms) + name;
    }
    return std::to_string(field.count()) + "ms";
  }
};

struct Memory {
  static constexpr SettingKind kKind = SettingKind::kText;
  static ExpectedValue Parse(std::string_view text, std::uint64_t& field) {
    const std::optional<std::uint64_t> bytes =
        text == "auto" ? DefaultMemoryBudget(ReadSystemMemory()) : ParseByteSize(text);
    if (!bytes || *bytes < node::kMinMemoryBytes) {
      return "auto or a size of at least " + std::to_string(node::kMinMemoryBytes >> 20) +
             "MiB, such as 512MiB or 4GiB";
    }
    field = *bytes;
    return {};
  }
  static std::string Format(std::uint64_t field) { return field == 0 ? "" : std::to_string(field); }
};

struct Shards : Number {
  static ExpectedValue Parse(std::string_view text, std::uint32_t& field) {
    std::uint32_t count = kAutoShards;
    if (text != "auto" && (!Number::Parse(text, count).empty() || count == kAutoShards)) {
      return "auto, or an unsigned integer that is a power of two";
    }
    field = count;
    return {};
  }
  static std::string Format(std::uint32_t field) {
    return field == kAutoShards ? "auto" : Number::Format(field);
  }
};

// Only the field says "the newest" with 0. A text names its level.
struct Level : Number {
  static ExpectedValue Parse(std::string_view text, std::uint32_t& field) {
    std::uint32_t level = 0;
    if (!Number::Parse(text, level).empty() || level == 0) {
      return "a format level, such as " + std::to_string(kNewestFormatLevel);
    }
    field = level;
    return {};
  }
  static std::string Format(std::uint32_t field) {
    return Number::Format(field == 0 ? kNewestFormatLevel : field);
  }
};

template <auto Member, class Syntax>
constexpr SettingField kField = {
    Syntax::kKind,
    [](std::string_view text, NodeOptions& options) {
      return Syntax::Parse(text, options.*Member);
    },
    [](const NodeOptions& options) { return Syntax::Format(options.*Member); }};

constexpr Setting kNodeSettings[] = {
    {"data", kField<&NodeOptions::dirs, Paths>, "DIR", "Node",
     "Data directory, created if missing. Repeat the option to use several disks. Required."},
    {"create-if-missing", kField<&NodeOptions::create_if_missing, OnOff>, "on|off", "Node",
     "With off, start only if every data directory exists and one of them holds a store."},
    {"listen", kField<&NodeOptions::listen, Address>, "HOST:PORT", "Network",
     "Address for peers and native clients."},
    {"http", kField<&NodeOptions::http, Address>, "HOST:PORT", "Network",
     "Address for the HTTP API, metrics and dashboard."},
    {"admin-http", kField<&NodeOptions::admin_http, OptionalAddress>, "HOST:PORT", "Network",
     "Serve /v1/admin, /metrics and /ui at this address instead of at --http."},
    {"advertise", kField<&NodeOptions::advertise, Text>, "HOST:PORT", "Network",
     "Address that peers and clients connect to, if it differs from --listen."},
    {"advertise-http", kField<&NodeOptions::advertise_http, Text>, "HOST:PORT", "Network",
     "HTTP address to publish, if it differs from --http."},
    {"join", kField<&NodeOptions::join, List>, "HOST:PORT,...", "Cluster",
     "Join a cluster through the --listen addresses of other nodes."},
    {"join-timeout", kField<&NodeOptions::join_timeout, Duration>, "DURATION", "Cluster",
     "Give up if no cluster has admitted this node after so long. 0s never gives up."},
    {"name", kField<&NodeOptions::name, Text>, "NAME", "Node",
     "Display name of this node. Defaults to node-<id>."},
    {"zone", kField<&NodeOptions::zone, Text>, "ZONE", "Node",
     "Failure zone of this node. The replicas of a shard are spread across zones."},
    {"all-shards", kField<&NodeOptions::all_shards, Switch>, "", "Node",
     "Keep a voter of every shard on this node, so that it can answer all reads itself."},
    {"ephemeral", kField<&NodeOptions::ephemeral, Switch>, "", "Node",
     "The data directories do not outlive this process. The node leaves the cluster when it stops, "
     "and is replaced at once after a crash."},
    {"leave-timeout", kField<&NodeOptions::leave_timeout, Duration>, "DURATION", "Node",
     "Time limit for moving the replicas off an ephemeral node that stops."},
    {"tls-cert", kField<&NodeOptions::tls_cert, Text>, "FILE", "Security",
     "Certificate of this node. All ports then require TLS."},
    {"tls-key", kField<&NodeOptions::tls_key, Text>, "FILE", "Security",
     "Private key for --tls-cert."},
    {"tls-ca", kField<&NodeOptions::tls_ca, Text>, "FILE", "Security",
     "CA certificate used to verify nodes and clients."},
    {"auth-file", kField<&NodeOptions::auth_file, Text>, "FILE", "Security",
     "File of token hashes, one per line, created with 'decree token new'."},
    {"insecure", kField<&NodeOptions::insecure, Switch>, "", "Security",
     "Allow non-loopback addresses without TLS and authentication."},
    {"allowed-hosts", kField<&NodeOptions::allowed_hosts, List>, "NAME,...", "Security",
     "Host names that HTTP requests may use. *.example.com matches subdomains, and * any name. IP "
     "addresses, names without a dot and the --advertise-http name are always allowed. By default, "
     "other names are allowed only with authentication."},
    {"cors-origins", kField<&NodeOptions::cors_origins, List>, "ORIGIN,...", "Security",
     "Let web pages of these origins, such as https://app.example.com, use the data API. They "
     "can never use the admin API. By default, no other origin is allowed."},
    {"leases", kField<&NodeOptions::leases, OnOff>, "on|off", "Consensus",
     "Serve reads under a lease, without asking a quorum. Turn on only if this node's clock never "
     "pauses, as that of a frozen virtual machine does."},
    {"heartbeat-ms", kField<&NodeOptions::heartbeat, Milliseconds>, "MS", "Consensus",
     "Interval between leader heartbeats; the placement group may double it. At most half of "
     "--election-min-ms."},
    {"election-min-ms", kField<&NodeOptions::election_min, Milliseconds>, "MS", "Consensus",
     "Minimum election timeout."},
    {"election-max-ms", kField<&NodeOptions::election_max, Milliseconds>, "MS", "Consensus",
     "Maximum election timeout."},
    {"lease-ms", kField<&NodeOptions::lease, Milliseconds>, "MS", "Consensus",
     "Duration of a leader lease. Must be less than --election-min-ms."},
    {"lease-drift-ppm", kField<&NodeOptions::lease_drift_ppm, Number>, "N", "Consensus",
     "Maximum clock rate difference between two nodes, in parts per million."},
    {"sleep-after-ms", kField<&NodeOptions::sleep_after, Milliseconds>, "MS", "Consensus",
     "Stop the heartbeats of a shard that has been idle this long. 0 never stops them."},
    {"compare-every-s", kField<&NodeOptions::compare_every, Seconds>, "SECONDS", "Consensus",
     "Compare the replicas of all shards in the background this often. 0 disables this."},
    {"workers", kField<&NodeOptions::workers, Number>, "N", "Node",
     "Number of worker threads. 0 uses half of the usable CPUs, at least one."},
    {"memory", kField<&NodeOptions::memory_bytes, Memory>, "SIZE", "Node",
     "Memory budget, such as 512MiB or 4GiB; at least 128MiB. auto is a quarter of the RAM, and "
     "at most half of the cgroup limit."},
    {"shards", kField<&NodeOptions::shards, Shards>, "N|auto", "Cluster",
     "Number of shards in a new cluster: a power of two from 1 to 4096. auto starts with one "
     "shard and splits shards as the store grows."},
    {"replicas", kField<&NodeOptions::replicas, Number>, "N", "Cluster",
     "Target number of replicas per shard in a new cluster, from 1 to 5."},
    {"bootstrap-expect", kField<&NodeOptions::bootstrap_expect, Number>, "N", "Cluster",
     "Form a new cluster from N nodes that start together. Above 1, requires --join."},
    {"format-level", kField<&NodeOptions::format_level, Level>, "N", "Cluster",
     "Format level of a new cluster. Release 0.7.0 can join at level 7."},
    {"auto-finalize", kField<&NodeOptions::auto_finalize, OnOff>, "on|off", "Cluster",
     "Finalize an upgrade once all nodes have run this release for ten minutes. Turn off on all "
     "nodes to keep a downgrade possible."},
    {"backup-to", kField<&NodeOptions::backup_to, Text>, "URL", "Backups",
     "Make backups to s3://BUCKET/PATH or file:///PATH. Use the same settings on all nodes."},
    {"backup-every", kField<&NodeOptions::backup_every, Duration>, "DURATION", "Backups",
     "Interval between backups."},
    {"backup-keep-all", kField<&NodeOptions::backup_keep_all, Duration>, "DURATION", "Backups",
     "Keep every backup for this long. At least 1d."},
    {"backup-keep", kField<&NodeOptions::backup_keep, Duration>, "DURATION", "Backups",
     "Keep one backup per day for this long."},
    {"restore-if-new", kField<&NodeOptions::restore_if_new, Switch>, "", "Backups",
     "In a new cluster, restore the newest backup of --backup-to before serving."},
    {"backup-stop-timeout", kField<&NodeOptions::backup_stop_timeout, Duration>, "DURATION",
     "Backups", "Time limit of the last backup, when a stop ends the service. 0s: make none."},
    {"slow-request-ms", kField<&NodeOptions::slow_request, Milliseconds>, "MS", "Logging",
     "Log requests slower than this, with the time of each step. 0 disables the log."},
};

}  // namespace syntax
}  // namespace

std::span<const Setting> NodeSettings() { return syntax::kNodeSettings; }

const Setting* FindSetting(std::span<const Setting> settings, std::string name) {
  std::ranges::replace(name, '_', '-');
  const auto found = std::ranges::find(settings, name, &Setting::name);
  return found == settings.end() ? nullptr : &*found;
}

std::optional<bool> ParseSwitch(std::string_view text) {
  if (text == "true" || text == "on" || text == "1") return true;
  if (text == "false" || text == "off" || text == "0") return false;
  return std::nullopt;
}

std::vector<std::string> SplitList(std::string_view text) {
  std::vector<std::string> items;
  std::istringstream in{std::string(text)};
  for (std::string item; std::getline(in, item, ',');) {
    const std::size_t begin = item.find_first_not_of(" \t");
    if (begin == std::string::npos) continue;
    items.push_back(item.substr(begin, item.find_last_not_of(" \t") - begin + 1));
  }
  return items;
}

}  // namespace decree
