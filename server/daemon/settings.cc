#include "server/daemon/settings.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdio>
#include <sstream>

#include "client/objects/location.h"
#include "kv/base/format_level.h"

namespace decree {
namespace {

static_assert(kNewestFormatLevel == 7, "change the default of format-level below");

// A string of TOML.
std::string Quoted(const std::string& text) {
  std::string quoted = "\"";
  char escaped[8];
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7f) {
      std::snprintf(escaped, sizeof escaped, "\\u%04x", byte);
      quoted += escaped;
    } else {
      if (c == '"' || c == '\\') quoted += '\\';
      quoted += c;
    }
  }
  return quoted + '"';
}

// "a,b" where that comes to the same list again, else an array.
std::string ShownList(const std::vector<std::string>& items) {
  std::string joined;
  std::string array;
  for (const std::string& item : items) {
    joined += (joined.empty() ? "" : ",") + item;
    array += (array.empty() ? "" : ", ") + Quoted(item);
  }
  return SplitList(joined) == items ? Quoted(joined) : '[' + array + ']';
}

// As TOML has it: numbers without zeros in front, and what is no number or switch in quotes.
std::string Shown(const Setting& setting, const std::vector<std::string>& values) {
  if (setting.kind == SettingKind::kList) return ShownList(values);
  const std::string& text = values.front();
  // A valid location has no place for a secret, but an invalid one may hold it anywhere.
  const bool is_url = std::string_view(setting.placeholder) == "URL" && !text.empty();
  if (is_url && !objects::Location::Parse(text)) return "\"(invalid, so not shown)\"";
  if (setting.kind == SettingKind::kText) return Quoted(text);
  if (setting.kind == SettingKind::kSwitch) {
    if (text == "0" || text == "1") return text == "1" ? "true" : "false";
    return text == "true" || text == "false" ? text : Quoted(text);
  }
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool whole = error == std::errc() && end == text.data() + text.size();
  return whole ? std::to_string(number) : Quoted(text);
}

// A comment ends with its line.
std::string OneLine(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](unsigned char c) { return c < 0x20 || c == 0x7f; }, '?');
  return text;
}

using enum SettingKind;

constexpr Setting kSettings[] = {
    {"data", kList, "", "DIR", "Node",
     "Data directory, created if missing. Repeat the option to use several disks. Required."},
    {"listen", kText, "127.0.0.1:4740", "HOST:PORT", "Network",
     "Address for peers and native clients."},
    {"http", kText, "127.0.0.1:4780", "HOST:PORT", "Network",
     "Address for the HTTP API, metrics and dashboard."},
    {"admin-http", kText, "", "HOST:PORT", "Network",
     "Serve /v1/admin, /metrics and /ui at this address instead of at --http."},
    {"advertise", kText, "", "HOST:PORT", "Network",
     "Address that peers and clients connect to, if it differs from --listen."},
    {"advertise-http", kText, "", "HOST:PORT", "Network",
     "HTTP address to publish, if it differs from --http."},
    {"join", kList, "", "HOST:PORT,...", "Cluster",
     "Join a cluster through the --listen addresses of other nodes."},
    {"name", kText, "", "NAME", "Node", "Display name of this node. Defaults to node-<id>."},
    {"zone", kText, "", "ZONE", "Node",
     "Failure zone of this node. The replicas of a shard are spread across zones."},
    {"all-shards", kSwitch, "false", "", "Node",
     "Keep a voter of every shard on this node, so that it can answer all reads itself."},
    {"tls-cert", kText, "", "FILE", "Security",
     "Certificate of this node. All ports then require TLS."},
    {"tls-key", kText, "", "FILE", "Security", "Private key for --tls-cert."},
    {"tls-ca", kText, "", "FILE", "Security", "CA certificate used to verify nodes and clients."},
    {"auth-file", kText, "", "FILE", "Security",
     "File of token hashes, one per line, created with 'decree token new'."},
    {"insecure", kSwitch, "false", "", "Security",
     "Allow non-loopback addresses without TLS and authentication."},
    {"allowed-hosts", kList, "", "NAME,...", "Security",
     "Refuse HTTP requests for other host names, which prevents DNS rebinding. *.example.com "
     "matches subdomains. IP addresses, names without a dot and the --advertise-http name are "
     "always allowed. By default, any name is allowed."},
    {"cors-origins", kList, "", "ORIGIN,...", "Security",
     "Let web pages of these origins, such as https://app.example.com, use the data API. They "
     "can never use the admin API. By default, no other origin is allowed."},
    {"leases", kText, "on", "on|off", "Consensus",
     "Serve reads under a leader lease. Turn off if the monotonic clock can pause."},
    {"heartbeat-ms", kNumber, "50", "MS", "Consensus",
     "Interval between leader heartbeats; the placement group may double it. At most half of "
     "--election-min-ms."},
    {"election-min-ms", kNumber, "250", "MS", "Consensus", "Minimum election timeout."},
    {"election-max-ms", kNumber, "500", "MS", "Consensus", "Maximum election timeout."},
    {"lease-ms", kNumber, "200", "MS", "Consensus",
     "Duration of a leader lease. Must be less than --election-min-ms."},
    {"lease-drift-ppm", kNumber, "10000", "N", "Consensus",
     "Maximum clock rate difference between two nodes, in parts per million."},
    {"sleep-after-ms", kNumber, "10000", "MS", "Consensus",
     "Stop the heartbeats of a shard that has been idle this long. 0 never stops them."},
    {"compare-every-s", kNumber, "86400", "SECONDS", "Consensus",
     "Compare the replicas of all shards in the background this often. 0 disables this."},
    {"workers", kNumber, "0", "N", "Node",
     "Number of worker threads. 0 uses half of the usable CPUs, at least one."},
    {"memory", kText, "auto", "SIZE", "Node",
     "Memory budget, such as 512MiB or 4GiB; at least 128MiB. auto is a quarter of the RAM, and "
     "at most half of the cgroup limit."},
    {"shards", kNumber, "64", "N|auto", "Cluster",
     "Number of shards in a new cluster: a power of two from 1 to 4096. auto starts with one "
     "shard and splits shards as the store grows."},
    {"replicas", kNumber, "3", "N", "Cluster",
     "Target number of replicas per shard in a new cluster, from 1 to 5."},
    {"bootstrap-expect", kNumber, "0", "N", "Cluster",
     "Form a new cluster from N nodes that start together. Above 1, requires --join."},
    {"format-level", kNumber, "7", "N", "Cluster",
     "Format level of a new cluster. Release 0.N.0 can join up to level N."},
    {"backup-to", kText, "", "URL", "Backups",
     "Make backups to s3://BUCKET/PATH or file:///PATH. Use the same settings on all nodes."},
    {"backup-every", kText, "5m", "DURATION", "Backups", "Interval between backups."},
    {"backup-keep-all", kText, "1d", "DURATION", "Backups",
     "Keep every backup for this long. At least 1d."},
    {"backup-keep", kText, "30d", "DURATION", "Backups", "Keep one backup per day for this long."},
    {"restore-if-new", kSwitch, "false", "", "Backups",
     "If --backup-to holds only backups of other clusters, restore the newest before serving."},
    {"ports-file", kText, "", "FILE", "Network",
     "Write the ports and node ID to this JSON file once the node is listening and registered."},
    {"log-level", kText, "info", "LEVEL", "Logging", "Log level: debug, info, warn or error."},
    {"log-format", kText, "logfmt", "FORMAT", "Logging", "Log format: logfmt or json."},
    {"slow-request-ms", kNumber, "1000", "MS", "Logging",
     "Log requests slower than this, with the time of each step. 0 disables the log."},
};

}  // namespace

std::span<const Setting> AllSettings() { return kSettings; }

std::string EnvironmentName(const std::string& setting) {
  std::string name = "DECREE_" + setting;
  for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(c));
  return name;
}

std::vector<std::string> SplitList(const std::string& text) {
  std::vector<std::string> items;
  std::istringstream in(text);
  for (std::string item; std::getline(in, item, ',');) {
    const std::size_t begin = item.find_first_not_of(" \t");
    if (begin == std::string::npos) continue;
    items.push_back(item.substr(begin, item.find_last_not_of(" \t") - begin + 1));
  }
  return items;
}

RawValues FromEnvironment(const Environment& environment) {
  RawValues values;
  for (const Setting& setting : AllSettings()) {
    const char* text = environment(EnvironmentName(setting.name).c_str());
    if (text == nullptr) continue;
    values[setting.name] = setting.kind == SettingKind::kList
                               ? SplitList(text)
                               : std::vector<std::string>{std::string(text)};
  }
  return values;
}

std::string PrintSettings(const Settings& settings) {
  std::string text;
  for (const Setting& setting : AllSettings()) {
    const SettingValue& value = settings.at(setting.name);
    text += std::string(setting.name) + " = " + Shown(setting, value.values) + "  # " +
            OneLine(value.source) + "\n";
  }
  return text;
}

}  // namespace decree
