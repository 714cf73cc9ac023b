// watch
#include <iostream>

#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "kv/base/utf8.h"

namespace decree::cli {
namespace {

constexpr auto kLookForInterrupt = std::chrono::milliseconds(200);

struct WatchArgs {
  std::string prefix;
  std::optional<std::string> key;
  std::optional<std::uint64_t> since;
  bool initial = false;
  bool hex = false;
};

const char* NameOf(WatchEvent::Kind kind) {
  if (kind == WatchEvent::Kind::kReset) return "reset";
  if (kind == WatchEvent::Kind::kSynced) return "synced";
  return kind == WatchEvent::Kind::kPut ? "put" : "delete";
}

// A line an event, at once: somebody reads them as they come.
void Print(Context& context, const WatchEvent& event, bool hex) {
  const bool put = event.kind == WatchEvent::Kind::kPut;
  const bool has_key = put || event.kind == WatchEvent::Kind::kDelete;
  if (context.json_wanted()) {
    json::object line{{"event", NameOf(event.kind)}};
    if (has_key) {
      for (const auto& field : KeyValueJson(event.key, event.value, "_b64")) {
        line[field.key()] = field.value();
      }
      if (!put) line["value"] = nullptr;
      line["version"] = std::to_string(event.version.value);
      if (event.expires_at) {
        line["expires_at"] = event.expires_at->time_since_epoch() / std::chrono::milliseconds(1);
      }
      if (event.expired) line["expired"] = true;
    }
    line["id"] = std::to_string(event.cursor);
    context.out << EscapeLineSeparators(JsonText(line)) << '\n';
  } else {
    context.out << NameOf(event.kind);
    const std::string key = hex ? ToHex(event.key) : event.key;
    if (has_key) context.out << '\t' << context.ForOutput(EscapeTsv(key));
    if (put) context.out << '\t' << context.ForOutput(EscapeTsv(event.value));
    context.out << '\n';
  }
  context.out.flush();
}

int Watch(Context& context, const WatchArgs& args) {
  WatchOptions options;
  options.prefix = args.prefix;
  options.cursor = args.since;
  options.key = args.key;
  options.initial = args.initial;
  const auto decode = [](std::string& text) { return FromHex(std::string(text), &text); };
  if (args.hex && !(decode(options.prefix) && (!options.key || decode(*options.key)))) {
    return context.Fail(Error(
        Errc::kInvalidArgument,
        "--hex requires pairs of hex digits, found '" + args.key.value_or(args.prefix) + "'"));
  }
  if (context.timeout_given) options.timeout = context.timeout();
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  // Unlike the client of the other commands, this one follows its store to a restored cluster.
  ClientOptions connect = context.ConnectOptions().value();  // Prepare has checked them
  connect.timeout = context.timeout();
  const Result<Client> db = Client::Connect(connect);
  if (!db) return context.Fail(db.error());
  auto watch = db->Watch(options);
  if (!watch) return context.Fail(watch.error());
  for (bool current = true; !Interrupted() && context.out;) {
    const auto event = watch->Next(kLookForInterrupt);
    if (!event && event.error() == Errc::kDeadlineExceeded && watch->current() != current) {
      current = !current;
      context.err << (current ? "decree: the watch is current again\n"
                              : "decree: warning: no contact with a watched shard for 10 s; "
                                "changes will be late\n")
                  << std::flush;
    }
    if (event) {
      Print(context, *event, args.hex);
    } else if (event.error() != Errc::kDeadlineExceeded) {
      return context.Fail(event.error());
    }
  }
  return Interrupted() ? kExitInterrupted : kExitOk;
}

}  // namespace

void AddWatchCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<WatchArgs>();
  auto* watch = app.add_subcommand("watch", "Print changes to keys as they happen, until Ctrl-C.");
  watch->add_option("--prefix", args->prefix, "Include only keys with this prefix.")
      ->type_name("PREFIX");
  AddOptionalText(*watch, "--key", args->key, "Watch only this key.")
      ->type_name("KEY")
      ->excludes("--prefix");
  watch->add_flag("--initial", args->initial,
                  "Print the current values first, then 'synced', then the changes.");
  watch->add_option("--since", args->since, "Resume from this event ID, as shown with -o json.")
      ->type_name("ID");
  watch->add_flag("--hex", args->hex,
                  "Read and print keys as hex digits. JSON output is not affected.");
  watch->callback(
      [&context, args] { context.run = [args](Context& c) { return Watch(c, *args); }; });
}

}  // namespace decree::cli
