// plan, rebalance on|off|status|--dry-run
#include <iostream>
#include <optional>
#include <sstream>
#include <utility>

#include "client/cli/commands/await_moves.h"
#include "client/cli/commands/move_view.h"
#include "client/cli/context.h"
#include "kv/base/byte_size.h"

namespace decree::cli {
namespace {

// To copy and to compare, at the rate that the settings allow: a disk that others use takes longer.
std::string Seconds(const json::value& predicted) {
  const json::value& seconds = At(predicted, "seconds");
  return seconds.is_number() ? FormatSeconds(seconds.to_number<double>()) : "-";
}

// Scripts select plain columns by position, so only tables get this one.
void AddGoals(const Context& context, Table& table, const json::array& actions) {
  if (context.format() != Format::kTable) return;
  table.columns.insert(table.columns.end() - 1, "GOAL");
  for (std::size_t i = 0; i < actions.size(); ++i) {
    table.rows[i].insert(table.rows[i].end() - 1, Field(actions[i], "goal"));
  }
}

// What the planner goes by. Scripts take each plain line for an action, so they get it as a note.
void ShowNodeStates(Context& context, const json::value& plan) {
  Table table{{"NODE", "STATE", "HEALTH", "LOAD", "REPLICAS", "LEADERS", "DISK USE"}, {}};
  const auto percent = [](double share) { return FormatCount(100 * share) + " %"; };
  for (const json::value& node : List(plan, "nodes")) {
    if (Field(node, "state") == "removed") continue;
    std::string disks;
    for (const json::value& disk : List(node, "disks")) {
      const double capacity = Number(disk, "capacity_bytes");
      const bool known = Field(disk, "state") == "ok" && capacity > 0;
      disks += disks.empty() ? "" : ", ";
      disks += known ? percent(Number(disk, "used_bytes") / capacity) : Field(disk, "state");
      if (known && At(disk, "high") == true) disks += " (high)";
    }
    table.rows.push_back({Field(node, "id"), Field(node, "state"), Field(node, "health"),
                          At(node, "load").is_null() ? "-" : percent(Number(node, "load")),
                          Field(node, "replicas"), Field(node, "leaders"), disks});
  }
  if (table.rows.empty() || context.json_wanted()) return;
  std::ostream& out = context.format() == Format::kTable ? context.out : context.err;
  PrintTable(out, Format::kTable, table);
  out << '\n';
}

void ShowTransfers(Context& context, const json::value& plan, bool first) {
  Table transfers{{"SHARD", "FROM", "TO", "REASON FOR LEADER TRANSFER"}, {}};
  for (const json::value& one : List(plan, "transfers")) {
    transfers.rows.push_back({Field(one, "shard"), Field(one, "from"), Field(one, "to"),
                              DisplayField(one, "reason", context.format())});
  }
  if (transfers.rows.empty()) return;
  AddGoals(context, transfers, List(plan, "transfers"));
  if (!first) context.out << '\n';
  context.Show(plan, transfers);
}

int Plan(Context& context, bool explain) {
  int exit = kExitOk;
  const auto plan = context.Admin("POST", "/v1/admin/plan", json::object(), &exit);
  if (!plan) return exit;
  Table moves{{"SHARD", "FROM", "TO", "BYTES", "TIME", "REASON"}, {}};
  moves.if_empty = "No moves are planned. The replica imbalance is " +
                   FormatCount(100 * Number(*plan, "spread_before")) + " %.";
  for (const json::value& move : List(*plan, "moves")) {
    moves.rows.push_back({Field(move, "shard"), EndOf(move, "from"), EndOf(move, "to"),
                          FormatBytes(Number(move, "bytes")), Seconds(move),
                          DisplayField(move, "reason", context.format())});
  }
  AddGoals(context, moves, List(*plan, "moves"));
  if (explain) ShowNodeStates(context, *plan);
  context.Show(*plan, moves);
  if (context.json_wanted()) return kExitOk;
  if (context.format() == Format::kTable) {
    const std::uint64_t more = Number(*plan, "more");
    if (more > 0) context.out << "... and " << more << " more moves\n";
    if (At(*plan, "incomplete") == true) context.out << "Later plans may find further moves.\n";
    if (!moves.rows.empty()) {
      context.out << moves.rows.size() + more << " moves, " << FormatBytes(Number(*plan, "bytes"))
                  << " in " << Seconds(*plan) << " if run one at a time; replica imbalance "
                  << FormatCount(100 * Number(*plan, "spread_before")) << " % -> "
                  << FormatCount(100 * Number(*plan, "spread_after")) << " %\n";
    }
    if (!moves.rows.empty() || !List(*plan, "transfers").empty()) {
      context.out << "to run this plan: decree plan --execute " << Field(*plan, "id") << '\n';
    }
  }
  ShowTransfers(context, *plan, context.format() == Format::kPlain && moves.rows.empty());
  if (!explain) {
    // Scripts take each plain line for a move or a transfer.
    std::ostream& out = context.format() == Format::kTable ? context.out : context.err;
    for (const json::value& split : List(*plan, "splits_pending")) {
      out << Printable(Field(split, "reason")) << '\n';
    }
    return kExitOk;
  }
  Table rejected{{"SHARD", "FROM", "TO", "RULE", "REASON REJECTED"}, {}, "No move was rejected."};
  for (const json::value& one : List(*plan, "rejected")) {
    rejected.rows.push_back({Field(one, "shard"), Field(one, "from"), Field(one, "to"),
                             Field(one, "rule"), DisplayField(one, "reason", context.format())});
  }
  context.out << '\n';
  if (rejected.rows.empty() && moves.rows.empty() && List(*plan, "transfers").empty()) {
    const auto cluster = context.AdminGet("/v1/admin/cluster", &exit);
    if (!cluster) return exit;
    if (Number(*cluster, "moves_active") > 0) {
      context.out << "No further move is planned until the running ones end; see 'decree move "
                     "list'.\n";
      return kExitOk;
    }
    context.out << "No moves are needed: every disk is within threshold_percent, or one replica, "
                   "of its fair share.\n";
    return kExitOk;
  }
  context.Show(*plan, rejected);
  const std::uint64_t unsaid = Number(*plan, "rejected_more");
  if (unsaid > 0) context.out << "... and " << unsaid << " more reasons\n";
  return kExitOk;
}

int ExecutePlan(Context& context, const std::string& id) {
  const char* const state =
      context.format() == Format::kPlain ? " runs" : " started; to follow it, run";
  return context.AdminDo("POST", "/v1/admin/plan/" + id + ":execute", json::object(),
                         "plan " + id + state + ": decree move list");
}

int ShowRebalance(Context& context) {
  int exit = kExitOk;
  const auto settings = context.AdminGet("/v1/admin/settings", &exit);
  if (!settings) return exit;
  Table table{{"SETTING", "VALUE"}, {}};
  if (const json::object* fields = settings->if_object()) {
    for (const auto& field : *fields) {
      std::string list;  // as `rebalance set` takes it
      for (const json::value& item : List(*settings, field.key())) {
        list += (list.empty() ? "" : ",") + json::value_to<std::string>(item);
      }
      if (list.empty()) list = "-";
      table.rows.push_back(
          {field.key(), field.value().is_array() ? list : Field(*settings, field.key())});
    }
  }
  context.Show(*settings, table);
  if (context.format() == Format::kTable) ShowRebalanceProgress(context);
  return kExitOk;
}

// Balance, repair and drain each have a switch of their own.
void AddSwitch(CLI::App* group, Context& context, const std::string& state) {
  auto kinds = std::make_shared<std::vector<std::string>>();
  auto* command = group->add_subcommand(
      state, state == "on" ? "Enable automatic moves." : "Disable automatic moves.");
  command->add_option("KIND", *kinds, "Kinds of automatic moves. The default is balance.")
      ->check(CLI::IsMember({"balance", "repair", "drain"}));
  command->callback([&context, state, kinds] {
    context.run = [state, kinds](Context& c) {
      json::object body;
      std::string said;
      if (kinds->empty()) kinds->push_back("balance");
      for (const std::string& kind : *kinds) {
        body[kind == "balance" ? "rebalance" : kind] = state;
        said += (said.empty() ? "" : ", ") + kind + " is " + state;
      }
      return c.AdminDo("PATCH", "/v1/admin/settings", body, said);
    };
  });
}

// A setting's name ends with its unit. Converts a size or a duration to a number of that unit, and
// leaves other text to the parser. Returns an error message, or nothing.
std::string ConvertSettingValue(const std::string& name, std::string& value) {
  if (value.find_first_not_of("0123456789") == std::string::npos) return {};
  if (value.starts_with("0x")) return {};
  if (name.ends_with("_ops_per_s")) return {};
  if (name.ends_with("_bytes_per_s") || name.ends_with("_bytes")) {
    const auto bytes =
        ParseByteSize(value.ends_with("/s") ? value.substr(0, value.size() - 2) : value);
    if (!bytes) return "expected a size such as 10MB or 32MiB, found '" + value + "'";
    value = std::to_string(*bytes);
  } else if (name.ends_with("_s") || name.ends_with("_ms")) {
    const auto duration = ParseDuration(value);
    if (!duration) return duration.error().detail();
    const std::int64_t unit_ms = name.ends_with("_s") ? 1000 : 1;
    if (duration->count() % unit_ms != 0) return "expected whole seconds, found '" + value + "'";
    value = std::to_string(duration->count() / unit_ms);
  }
  return {};
}

// "a,b" as a JSON array.
json::array SplitZones(const std::string& text) {
  json::array zones;
  std::istringstream names(text);
  for (std::string name; std::getline(names, name, ',');) zones.emplace_back(name);
  return zones;
}

// The server knows which names and values there are.
void AddSet(CLI::App* group, Context& context) {
  auto name = std::make_shared<std::string>();
  auto value = std::make_shared<std::uint64_t>(0);
  auto word = std::make_shared<std::optional<std::string>>();
  auto* command = group->add_subcommand("set", "Change a cluster setting.");
  command->add_option("SETTING", *name, "Setting name, as shown by `decree rebalance status`.")
      ->required();
  command
      ->add_option("VALUE", *value,
                   "New value: a number, a size such as 10MB, or a duration such as 10m. "
                   "For split and follower_reads: on or off. For move_verify: checksums or full. "
                   "For leader_zones: zones separated by commas, or '' for none.")
      ->required()
      ->transform(CLI::Validator(
          [name, word](std::string& text) {
            if (*name == "split" || *name == "move_verify" || *name == "leader_zones" ||
                *name == "follower_reads") {
              *word = std::exchange(text, "0");
            }
            return ConvertSettingValue(*name, text);
          },
          ""));
  command->callback([&context, name, value, word] {
    context.run = [name, value, word](Context& c) {
      json::object body{{*name, *value}};
      if (*word) body[*name] = **word;
      if (*name == "leader_zones") body[*name] = SplitZones(word->value_or(""));
      const std::string said = word->value_or(std::to_string(*value));
      return c.AdminDo("PATCH", "/v1/admin/settings", body,
                       *name + " is " + (said.empty() ? "empty" : said));
    };
  });
}

}  // namespace

void AddPlanCommands(CLI::App& app, Context& context) {
  auto explain = std::make_shared<bool>(false);
  auto execute = std::make_shared<std::string>();
  auto* plan = app.add_subcommand("plan", "Show, run or stop the balancer's plan.");
  auto* explains =
      plan->add_flag("--explain", *explain, "Also show the nodes' state and the rejected moves.");
  plan->add_option("--execute", *execute, "Run the plan with this ID exactly as it was shown.")
      ->type_name("ID")
      ->excludes(explains);
  auto stop = std::make_shared<bool>(false);
  plan->add_flag("--stop", *stop, "Start no further moves of the running plan.")
      ->excludes(explains);
  plan->callback([&context, explain, execute, stop] {
    context.run = [explain, execute, stop](Context& c) {
      if (*stop) {
        return c.AdminDo("DELETE", "/v1/admin/plan", json::value(),
                         c.format() == Format::kPlain
                             ? "no more moves of it start"
                             : "plan stopped; none of its remaining moves will start");
      }
      return execute->empty() ? Plan(c, *explain) : ExecutePlan(c, *execute);
    };
  });

  auto dry = std::make_shared<bool>(false);
  auto* rebalance = app.add_subcommand("rebalance", "Show and change the balancer's settings.");
  rebalance->require_subcommand(0, 1);
  rebalance->add_flag("--dry-run", *dry, "Show the plan with reasons, without changing anything.");
  AddSwitch(rebalance, context, "on");
  AddSwitch(rebalance, context, "off");
  AddSet(rebalance, context);
  auto watch = std::make_shared<bool>(false);
  rebalance->add_subcommand("status", "Show the balancer's settings and the progress of moves.")
      ->add_flag("--watch", *watch,
                 "Show overall progress and an ETA until no move is active or planned.");
  rebalance->callback([&context, rebalance, dry, watch] {
    const auto subcommands = rebalance->get_subcommands();
    if (!subcommands.empty() && subcommands[0]->get_name() != "status") return;
    context.run = [dry, watch](Context& c) {
      if (*dry) return Plan(c, true);
      return *watch ? AwaitRebalance(c) : ShowRebalance(c);
    };
  });
}

}  // namespace decree::cli
