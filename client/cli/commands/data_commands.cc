// get put del cas add touch scan
#include <algorithm>
#include <chrono>
#include <iostream>
#include <optional>

#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/input/input_file.h"
#include "kv/api/limits.h"
#include "kv/json/batch_json.h"

namespace decree::cli {
namespace {

struct KeyArgs {
  std::string key;
  bool hex = false;
  bool stale = false;
};

struct WriteArgs {
  KeyArgs key;
  std::string value;
  std::string old_value;
  std::optional<std::string> ttl;
  std::optional<std::string> ttl_if_new;
  std::optional<std::uint64_t> if_version;
  bool if_absent = false;
  bool dry_run = false;
};

Result<std::string> KeyOf(const KeyArgs& args) {
  if (!args.hex) return args.key;
  std::string bytes;
  if (FromHex(args.key, &bytes)) return bytes;
  return Error(Errc::kInvalidArgument,
               "--hex requires pairs of hex digits, found '" + Excerpt(args.key) + "'");
}

Result<WriteOptions> OptionsOf(const WriteArgs& args) {
  WriteOptions options;
  options.if_absent = args.if_absent;
  if (args.if_version) options.if_version = Version{*args.if_version};
  if (args.ttl_if_new) {
    const auto ttl = DurationOf("--ttl-if-new", *args.ttl_if_new);
    if (!ttl) return ttl.error();
    options.ttl_if_new = *ttl;
  }
  if (!args.ttl) return options;
  auto ttl = args.ttl == "keep" ? kKeepTtl : DurationOf("--ttl", *args.ttl);
  if (!ttl) return ttl.error();
  options.ttl = *ttl;
  return options;
}

int PrintVersion(Context& context, const Result<Version>& version) {
  if (!version) return context.Fail(version.error());
  if (context.json_wanted()) {
    const json::object answer{{"version", std::to_string(version->value)}};
    context.out << json::serialize(answer) << '\n';
  } else if (context.format() == Format::kTable) {
    context.out << "version " << version->value << '\n';
  } else {
    context.out << version->value << '\n';
  }
  return kExitOk;
}

// `name` is the JSON field, and the label on a terminal.
int PrintKeyCount(Context& context, const char* name, const Result<std::uint64_t>& count) {
  if (!count) return context.Fail(count.error());
  if (context.json_wanted()) {
    context.out << json::serialize(json::object{{name, *count}}) << '\n';
  } else if (context.format() == Format::kTable) {
    context.out << name << ' ' << *count << '\n';
  } else {
    context.out << *count << '\n';
  }
  return kExitOk;
}

std::string FormatExpiry(std::optional<std::chrono::system_clock::time_point> expiry) {
  if (!expiry) return "-";
  return FormatMoment(expiry->time_since_epoch() / std::chrono::milliseconds(1));
}

// A pipe gets the exact bytes. A terminal gets escapes and a final newline.
int PrintValue(Context& context, const std::string& key, const Value& value) {
  if (context.json_wanted()) {
    json::object answer = KeyValueJson(key, value.value, "_b64");
    answer["version"] = std::to_string(value.version.value);
    AddExpiry(answer, value.expires_at);
    context.out << JsonText(answer) << '\n';
    return kExitOk;
  }
  context.out << (context.out_is_terminal ? PrintableLines(value.value) : value.value);
  if (context.out_is_terminal && !value.value.ends_with('\n')) context.out << '\n';
  if (context.out_is_terminal && value.expires_at) {
    context.Note("the key expires at " + FormatExpiry(value.expires_at));
  }
  return kExitOk;
}

int Get(Context& context, const KeyArgs& args) {
  const auto key = KeyOf(args);
  if (!key) return context.Fail(key.error());
  ReadOptions options;
  if (args.stale) options.consistency = Consistency::kStale;
  const auto value = context.db().Get(*key, options);
  if (value) return PrintValue(context, *key, *value);
  if (value.error() == Errc::kNotFound) {
    return context.Fail(Error(Errc::kNotFound, "key '" + Excerpt(args.key) + "' does not exist"));
  }
  // A read changes nothing, so there is no outcome to be unsure of.
  if (value.error() == Errc::kOutcomeUnknown) {
    return context.Fail(Error(Errc::kUnavailable, "timed out waiting for a response"));
  }
  return context.Fail(value.error());
}

int Put(Context& context, const WriteArgs& args) {
  const auto key = KeyOf(args.key);
  if (!key) return context.Fail(key.error());
  const auto options = OptionsOf(args);
  if (!options) return context.Fail(options.error());
  if (args.value != "-") return PrintVersion(context, context.db().Put(*key, args.value, *options));
  const auto value = input::ReadInput("-", context.in, kMaxValueBytes);
  if (!value) return context.Fail(value.error());
  return PrintVersion(context, context.db().Put(*key, *value, *options));
}

int AddToCounter(Context& context, const WriteArgs& args) {
  const auto key = KeyOf(args.key);
  if (!key) return context.Fail(key.error());
  const auto options = OptionsOf(args);
  if (!options) return context.Fail(options.error());
  const bool plus = args.value.starts_with('+') && !args.value.starts_with("+-");
  const auto delta = ParseCounter(std::string_view(args.value).substr(plus ? 1 : 0));
  if (!delta) {
    return context.Fail(Error(Errc::kInvalidArgument, "N must be a signed 64-bit integer, found '" +
                                                          Excerpt(args.value) + "'"));
  }
  const auto sum = context.db().Add(*key, *delta, *options);
  if (!sum) return context.Fail(sum.error());
  const std::string value = std::to_string(*sum);
  context.out << (context.json_wanted() ? JsonText(json::object{{"value", value}}) : value) << '\n';
  return kExitOk;
}

int TouchKey(Context& context, WriteArgs args) {
  const auto key = KeyOf(args.key);
  if (!key) return context.Fail(key.error());
  if (args.ttl == "never") args.ttl.reset();
  const auto options = OptionsOf(args);
  if (!options) return context.Fail(options.error());
  return PrintVersion(context, context.db().Touch(*key, options->ttl, *options));
}

// ---- scan ----

struct ScanArgs {
  std::string prefix;
  std::string start;
  std::string end;
  std::uint64_t limit = 0;
  bool keys_only = false;
  bool reverse = false;
  bool count = false;
  bool hex = false;
  bool stale = false;
  bool no_snapshot = false;
};

constexpr std::uint32_t kScanPage = 1000;

Result<ScanOptions> OptionsOf(const ScanArgs& args) {
  ScanOptions options;
  const std::pair<const std::string*, std::string*> keys[] = {
      {&args.prefix, &options.prefix}, {&args.start, &options.start}, {&args.end, &options.end}};
  for (const auto& [given, bytes] : keys) {
    const auto key = KeyOf({*given, args.hex, false});
    if (!key) return key.error();
    *bytes = *key;
  }
  options.keys_only = args.keys_only;
  options.reverse = args.reverse && !args.count;
  if (args.no_snapshot) options.read.consistency = Consistency::kPerShard;
  if (args.stale) options.read.consistency = Consistency::kStale;
  return options;
}

// One after the other, as they come: JSON is one object whatever its length, a table has a head.
class RowPrinter {
 public:
  RowPrinter(Context& context, const ScanArgs& args) : context_(context), args_(args) {}
  void Print(const Row& row) {
    if (context_.json_wanted()) {
      json::object item = KeyValueJson(row.key, row.value, "_b64");
      if (args_.keys_only) item.erase("value");
      item["version"] = std::to_string(row.version.value);
      AddExpiry(item, row.expires_at);
      context_.out << (rows_ == 0 ? kBegin : ",") << JsonText(item);
    } else if (context_.format() == Format::kTable) {
      page_.push_back(row);
    } else {
      context_.out << context_.ForOutput(EscapeTsv(args_.hex ? ToHex(row.key) : row.key));
      if (!args_.keys_only) context_.out << '\t' << context_.ForOutput(EscapeTsv(row.value));
      context_.out << '\n';
    }
    ++rows_;
  }
  void EndPage() {
    if (page_.empty()) return;
    const auto expires = [](const Row& row) { return row.expires_at.has_value(); };
    const bool adds_expiry = !with_expiry_ && std::ranges::any_of(page_, expires);
    with_expiry_ |= adds_expiry;
    Table table;
    // A later page goes on without a head, unless it adds a column.
    if (adds_expiry || page_.size() == rows_) {
      table.columns = Cells("KEY", "VERSION", "EXPIRES", "VALUE");
    }
    for (const Row& row : page_) {
      table.rows.push_back(Cells(args_.hex ? ToHex(row.key) : row.key,
                                 std::to_string(row.version.value), FormatExpiry(row.expires_at),
                                 row.value));
    }
    PrintTable(context_.out, Format::kTable, table);
    page_.clear();
  }
  void End(bool complete) {
    if (context_.format() == Format::kTable && rows_ == 0) context_.out << "No keys were found.\n";
    if (!context_.json_wanted()) return;
    if (rows_ == 0) context_.out << kBegin;
    context_.out << "],\"complete\":" << (complete ? "true" : "false") << "}\n";
  }
  std::uint64_t rows() const { return rows_; }

 private:
  std::vector<std::string> Cells(std::string key, std::string version, std::string expiry,
                                 std::string value) const {
    std::vector<std::string> cells{std::move(key), std::move(version)};
    if (with_expiry_) cells.push_back(std::move(expiry));
    if (!args_.keys_only) cells.push_back(std::move(value));
    return cells;
  }

  static constexpr char kBegin[] = "{\"items\":[";
  std::vector<Row> page_;  // of a table, which is aligned a page at a time
  bool with_expiry_ = false;
  Context& context_;
  const ScanArgs& args_;
  std::uint64_t rows_ = 0;
};

int Scan(Context& context, const ScanArgs& args) {
  auto options = OptionsOf(args);
  if (!options) return context.Fail(options.error());
  if (args.count) return PrintKeyCount(context, "count", context.db().Count(*options));
  RowPrinter printer(context, args);
  // One more row than the limit tells whether any follows.
  const std::uint64_t wanted = args.limit == 0 ? UINT64_MAX : std::max(args.limit, args.limit + 1);
  options->limit = static_cast<std::uint32_t>(std::min<std::uint64_t>(wanted, kScanPage + 1));
  bool complete = true;
  for (const Result<Row>& row : context.db().Rows(*options, wanted)) {
    if (!row) {
      printer.EndPage();
      if (printer.rows() > 0) printer.End(false);
      return context.Fail(row.error());
    }
    complete = args.limit == 0 || printer.rows() < args.limit;
    if (complete) printer.Print(*row);
    if (printer.rows() % kScanPage == 0) printer.EndPage();
  }
  printer.EndPage();
  printer.End(complete);
  if (!complete) context.Note("there are more keys; raise --limit to see them");
  return kExitOk;
}

int Del(Context& context, const WriteArgs& args) {
  const auto key = KeyOf(args.key);
  if (!key) return context.Fail(key.error());
  const auto options = OptionsOf(args);
  if (!options) return context.Fail(options.error());
  const auto removed = context.db().Del(*key, *options);
  if (!removed) return context.Fail(removed.error());
  if (context.json_wanted()) {
    context.out << json::serialize(json::object{{"removed", *removed}}) << '\n';
  } else {
    // Scripts may match the plain form.
    const char* const absent =
        context.format() == Format::kPlain ? "there was none" : "key not found";
    context.out << (*removed ? "removed" : absent) << '\n';
  }
  return kExitOk;
}

int DelByPrefix(Context& context, const WriteArgs& args) {
  const auto prefix = KeyOf(args.key);
  if (!prefix) return context.Fail(prefix.error());
  if (prefix->empty()) return context.FailWith(kExitUsage, "--prefix must not be empty");
  if (args.dry_run) return PrintKeyCount(context, "count", context.db().Count({.prefix = *prefix}));
  return PrintKeyCount(context, "deleted", context.db().DelPrefix(*prefix));
}

int Cas(Context& context, const WriteArgs& args) {
  const auto key = KeyOf(args.key);
  if (!key) return context.Fail(key.error());
  const auto options = OptionsOf(args);
  if (!options) return context.Fail(options.error());
  return PrintVersion(context, context.db().Cas(*key, args.old_value, args.value, *options));
}

void AddKey(CLI::App* command, KeyArgs& key) {
  command->add_option("KEY", key.key, "The key.")->required();
  command->add_flag("--hex", key.hex, "Read KEY as hex digits.");
}

void AddGet(CLI::App& app, Context& context) {
  auto args = std::make_shared<KeyArgs>();
  auto* get = app.add_subcommand("get", "Print the value of a key.");
  AddKey(get, *args);
  get->add_flag("--stale", args->stale, "Read from any replica. The result may be out of date.");
  get->callback([&context, args] { context.run = [args](Context& c) { return Get(c, *args); }; });
}

void AddPut(CLI::App& app, Context& context) {
  auto args = std::make_shared<WriteArgs>();
  auto* put = app.add_subcommand("put", "Write a key and print its new version.\nAlias: set.");
  put->alias("set");
  AddKey(put, args->key);
  put->add_option("VALUE", args->value, "The value. Use - to read it from standard input.")
      ->required();
  AddOptionalText(*put, "--ttl", args->ttl,
                  "Expire the key after this time, such as 30s or 7d. keep leaves the expiry.")
      ->type_name("DURATION");
  auto* version =
      put->add_option("--if-version", args->if_version, "Write only if the key has this version.")
          ->transform(VersionInEtag)
          ->check(WholeNumber());
  put->add_flag("--if-absent", args->if_absent, "Write only if the key does not exist.")
      ->excludes(version);
  put->callback([&context, args] { context.run = [args](Context& c) { return Put(c, *args); }; });
}

void AddDel(CLI::App& app, Context& context) {
  auto args = std::make_shared<WriteArgs>();
  auto* del =
      app.add_subcommand("del",
                         "Delete a key, or all keys with a prefix.\n"
                         "Succeeds even if the key does not exist, unless --if-version is given. "
                         "Alias: delete.");
  del->alias("delete");
  auto* key = del->add_option("KEY", args->key.key, "The key.");
  del->add_flag("--hex", args->key.hex, "Read KEY or PREFIX as hex digits.");
  auto* version =
      del->add_option("--if-version", args->if_version, "Delete only if the key has this version.")
          ->transform(VersionInEtag)
          ->check(WholeNumber());
  auto* prefix = del->add_option("--prefix", args->key.key,
                                 "Delete all keys with this prefix and print their number. This is "
                                 "not atomic, and is safe to repeat.")
                     ->type_name("PREFIX")
                     ->excludes(key)
                     ->excludes(version);
  del->add_flag("--dry-run", args->dry_run,
                "With --prefix, print the number of keys and delete none.")
      ->needs(prefix);
  del->callback([&context, args, key, prefix] {
    const bool by_prefix = prefix->count() > 0;
    if (!by_prefix && key->count() == 0) throw CLI::RequiredError("KEY or --prefix");
    context.run = [args, by_prefix](Context& c) {
      return by_prefix ? DelByPrefix(c, *args) : Del(c, *args);
    };
  });
}

void AddCounterCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<WriteArgs>();
  auto* add = app.add_subcommand("add",
                                 "Add a number to a counter and print its new value.\n"
                                 "A counter is a signed 64-bit decimal number. A key that does not "
                                 "exist counts as 0.");
  AddKey(add, args->key);
  add->add_option("N", args->value, "The number to add; may be negative.")->required();
  AddOptionalText(*add, "--ttl", args->ttl,
                  "Expire the key after this time. By default its expiry stays.")
      ->type_name("DURATION");
  AddOptionalText(*add, "--ttl-if-new", args->ttl_if_new,
                  "Set this TTL only if the key does not exist, as for a rate limit.")
      ->type_name("DURATION")
      ->excludes("--ttl");
  auto* version =
      add->add_option("--if-version", args->if_version, "Add only if the key has this version.")
          ->transform(VersionInEtag)
          ->check(WholeNumber());
  add->add_flag("--if-absent", args->if_absent, "Add only if the key does not exist.")
      ->excludes(version);
  add->callback(
      [&context, args] { context.run = [args](Context& c) { return AddToCounter(c, *args); }; });
}

void AddTouchCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<WriteArgs>();
  auto* touch = app.add_subcommand("touch",
                                   "Set a new TTL and print the key's new version.\n"
                                   "The value stays. Exits with 4 if the key does not exist.");
  AddKey(touch, args->key);
  AddOptionalText(*touch, "--ttl", args->ttl,
                  "Expire the key after this time, such as 30s, or never.")
      ->type_name("DURATION")
      ->required();
  touch->add_option("--if-version", args->if_version, "Touch only if the key has this version.")
      ->transform(VersionInEtag)
      ->check(WholeNumber());
  touch->callback(
      [&context, args] { context.run = [args](Context& c) { return TouchKey(c, *args); }; });
}

void AddCas(CLI::App& app, Context& context) {
  auto args = std::make_shared<WriteArgs>();
  auto* cas = app.add_subcommand("cas", "Compare and swap: replace a value only if it equals OLD.");
  AddKey(cas, args->key);
  cas->add_option("OLD", args->old_value, "Expected current value.")->required();
  cas->add_option("NEW", args->value, "New value.")->required();
  AddOptionalText(*cas, "--ttl", args->ttl,
                  "Expire the key after this time, such as 30s or 7d. keep leaves the expiry.")
      ->type_name("DURATION");
  cas->callback([&context, args] { context.run = [args](Context& c) { return Cas(c, *args); }; });
}

void AddScan(CLI::App& app, Context& context) {
  auto args = std::make_shared<ScanArgs>();
  auto* scan = app.add_subcommand("scan", "List keys and values in key order, across all shards.");
  scan->add_option("--prefix", args->prefix, "Include only keys with this prefix.")
      ->type_name("PREFIX");
  scan->add_option("--start", args->start, "Start at this key (inclusive).")->type_name("KEY");
  scan->add_option("--end", args->end, "Stop before this key (exclusive).")->type_name("KEY");
  auto* limit =
      scan->add_option("--limit", args->limit, "Maximum number of keys; 0 means no limit.")
          ->check(WholeNumber())
          ->capture_default_str();
  scan->add_flag("--reverse", args->reverse,
                 "List in descending order. --start stays the lower bound and --end the upper.");
  scan->add_flag("--count", args->count, "Print only the number of keys.")->excludes(limit);
  scan->add_flag("--keys-only", args->keys_only, "Omit the values.");
  scan->add_flag("--hex", args->hex,
                 "Read and print keys as hex digits. JSON output is not affected.");
  scan->add_flag("--stale", args->stale, "Read from any replica. The result may be out of date.");
  scan->add_flag("--no-snapshot", args->no_snapshot,
                 "Read each shard and page at an instant of its own, instead of all at one.");
  scan->callback([&context, args] { context.run = [args](Context& c) { return Scan(c, *args); }; });
}

}  // namespace

void AddDataCommands(CLI::App& app, Context& context) {
  AddGet(app, context);
  AddPut(app, context);
  AddDel(app, context);
  AddCas(app, context);
  AddCounterCommand(app, context);
  AddTouchCommand(app, context);
  AddScan(app, context);
}

}  // namespace decree::cli
