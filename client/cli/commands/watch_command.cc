// watch
#include <iostream>

#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr auto kLookForInterrupt = std::chrono::milliseconds(200);

struct WatchArgs {
  std::string prefix;
  std::optional<std::uint64_t> since;
  bool hex = false;
};

const char* NameOf(WatchEvent::Kind kind) {
  if (kind == WatchEvent::Kind::kReset) return "reset";
  return kind == WatchEvent::Kind::kPut ? "put" : "delete";
}

// A line an event, at once: somebody reads them as they come.
void Print(Context& context, const WatchEvent& event, bool hex) {
  const bool put = event.kind == WatchEvent::Kind::kPut;
  const bool reset = event.kind == WatchEvent::Kind::kReset;
  if (context.json_wanted()) {
    json::object line{{"event", NameOf(event.kind)}};
    if (!reset) {
      for (const auto& field : KeyValueJson(event.key, event.value, "_b64")) {
        line[field.key()] = field.value();
      }
      if (!put) line["value"] = nullptr;
      line["version"] = std::to_string(event.version.value);
    }
    line["id"] = std::to_string(event.cursor);
    context.out << JsonText(line) << '\n';
  } else {
    context.out << NameOf(event.kind);
    const std::string key = hex ? ToHex(event.key) : event.key;
    if (!reset) context.out << '\t' << context.ForOutput(EscapeTsv(key));
    if (put) context.out << '\t' << context.ForOutput(EscapeTsv(event.value));
    context.out << '\n';
  }
  context.out.flush();
}

int Watch(Context& context, const WatchArgs& args) {
  WatchOptions options;
  options.prefix = args.prefix;
  options.cursor = args.since;
  if (args.hex && !FromHex(args.prefix, &options.prefix)) {
    return context.Fail(Error(Errc::kInvalidArgument,
                              "--hex requires pairs of hex digits, found '" + args.prefix + "'"));
  }
  if (context.timeout_given) options.timeout = context.timeout();
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  auto watch = context.db().Watch(options);
  if (!watch) return context.Fail(watch.error());
  while (!Interrupted() && context.out) {
    const auto event = watch->Next(kLookForInterrupt);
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
  watch->add_option("--since", args->since, "Resume from this event ID, as shown with -o json.")
      ->type_name("ID");
  watch->add_flag("--hex", args->hex,
                  "Read and print keys as hex digits. JSON output is not affected.");
  watch->callback(
      [&context, args] { context.run = [args](Context& c) { return Watch(c, *args); }; });
}

}  // namespace decree::cli
