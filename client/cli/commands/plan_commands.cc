// plan, rebalance on|off|status|--dry-run
#include <iostream>
#include <optional>
#include <sstream>
#include <utility>

#include "client/cli/command_tree.h"
#include "client/cli/commands/await_moves.h"
#include "client/cli/commands/move_view.h"
#include "client/cli/context.h"
#include "kv/base/byte_size.h"

namespace decree::cli {
namespace {

// Scripts select plain columns by position, so only tables get this one.
template <class Action>
void AddGoals(const Context& context, Table& table, const std::vector<Action>& actions) {
  if (context.format() != Format::kTable) return;
  table.columns.insert(table.columns.end() - 1, "GOAL");
  for (std::size_t i = 0; i < actions.size(); ++i) {
    table.rows[i].insert(table.rows[i].end() - 1, CellText(actions[i].goal));
  }
}

std::string Percentage(double share) { return FormatCount(100 * share) + " %"; }

// What the planner goes by. Scripts take each plain line for an action, so they get it as a note.
void ShowNodeStates(Context& context, const admin::Plan& plan) {
  Table table{{"NODE", "STATE", "HEALTH", "LOAD", "REPLICAS", "LEADERS", "DISK USE"}, {}};
  for (const admin::Node& node : plan.nodes) {
    if (node.removed()) continue;
    std::string disks;
    for (const admin::Disk& disk : node.disks) {
      const auto capacity = static_cast<double>(disk.capacity_bytes);
      const bool known = disk.state == "ok" && capacity > 0;
      disks += disks.empty() ? "" : ", ";
      disks += known ? Percentage(static_cast<double>(disk.used_bytes) / capacity) : disk.state;
      if (known && disk.high) disks += " (high)";
    }
    table.rows.push_back({CellText(node.id), node.state, CellText(node.health),
                          node.load ? Percentage(*node.load) : "-", CellText(node.replicas),
                          CellText(node.leaders), disks});
  }
  if (table.rows.empty() || context.json_wanted()) return;
  std::ostream& out = context.format() == Format::kTable ? context.out : context.err;
  PrintTable(out, Format::kTable, table);
  out << '\n';
}

void ShowTransfers(Context& context, const admin::Plan& plan, bool first) {
  Table transfers{{"SHARD", "FROM", "TO", "REASON FOR LEADER TRANSFER"}, {}};
  for (const admin::PlannedTransfer& one : plan.transfers) {
    transfers.rows.push_back({CellText(one.shard), CellText(one.from), CellText(one.to),
                              WordedCell(one.reason, one.reason_text, context.format())});
  }
  if (transfers.rows.empty()) return;
  AddGoals(context, transfers, plan.transfers);
  if (!first) context.out << '\n';
  PrintTable(context.out, context.format(), transfers);
}

// The times are those to copy and compare at the rate of the settings. A busy disk takes longer.
void ShowPlanTotals(std::ostream& out, const admin::Plan& plan) {
  if (plan.more > 0) out << "... and " << plan.more << " more moves\n";
  if (plan.incomplete) out << "Later plans may find further moves.\n";
  if (!plan.moves.empty()) {
    out << plan.moves.size() + plan.more << " moves, " << FormatBytes(plan.bytes) << " in "
        << FormatSeconds(plan.seconds) << " if run one at a time; replica imbalance "
        << Percentage(plan.spread_before) << " -> " << Percentage(plan.spread_after) << '\n';
  }
  if (!plan.moves.empty() || !plan.transfers.empty()) {
    out << "to run this plan: decree plan --execute " << plan.id << '\n';
  }
}

int ShowRejected(Context& context, const admin::Plan& plan) {
  context.out << '\n';
  if (plan.rejected.empty() && plan.moves.empty() && plan.transfers.empty()) {
    int exit = kExitOk;
    const auto cluster = context.AdminGet<admin::Cluster>("/v1/admin/cluster", &exit);
    if (!cluster) return exit;
    context.out << (cluster->moves_active > 0
                        ? "No further move is planned until the running ones end; see 'decree move "
                          "list'.\n"
                        : "No moves are needed: every disk is within threshold_percent, or one "
                          "replica, of its fair share.\n");
    return kExitOk;
  }
  Table rejected{{"SHARD", "FROM", "TO", "RULE", "REASON REJECTED"}, {}, "No move was rejected."};
  for (const admin::RejectedMove& one : plan.rejected) {
    rejected.rows.push_back({CellText(one.shard), CellText(one.from), CellText(one.to), one.rule,
                             WordedCell(one.reason, one.reason_text, context.format())});
  }
  PrintTable(context.out, context.format(), rejected);
  if (plan.rejected_more > 0) context.out << "... and " << plan.rejected_more << " more reasons\n";
  return kExitOk;
}

int Plan(Context& context, bool explain) {
  int exit = kExitOk;
  const auto plan = context.Admin<admin::Plan>("POST", "/v1/admin/plan", json::object(), &exit);
  if (!plan) return exit;
  Table moves{{"SHARD", "FROM", "TO", "BYTES", "TIME", "REASON"}, {}};
  moves.if_empty =
      "No moves are planned. The replica imbalance is " + Percentage(plan->spread_before) + ".";
  for (const admin::PlannedMove& move : plan->moves) {
    const auto [from, to] = EndsOf(move);
    moves.rows.push_back({CellText(move.shard), from, to, FormatBytes(move.bytes),
                          FormatSeconds(move.seconds),
                          WordedCell(move.reason, move.reason_text, context.format())});
  }
  AddGoals(context, moves, plan->moves);
  if (explain) ShowNodeStates(context, *plan);
  context.Show(plan->json, moves);
  if (context.json_wanted()) return kExitOk;
  if (context.format() == Format::kTable) ShowPlanTotals(context.out, *plan);
  ShowTransfers(context, *plan, context.format() == Format::kPlain && moves.rows.empty());
  if (explain) return ShowRejected(context, *plan);
  // Scripts take each plain line for a move or a transfer.
  std::ostream& out = context.format() == Format::kTable ? context.out : context.err;
  for (const admin::PendingSplit& split : plan->splits_pending) {
    out << Printable(split.reason) << '\n';
  }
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
  const auto settings = context.AdminGet<admin::Settings>("/v1/admin/settings", &exit);
  if (!settings) return exit;
  Table table{{"SETTING", "VALUE"}, {}};
  // All that the server has, in the form that `rebalance set` takes.
  for (const auto& [name, value] : settings->json.as_object()) {
    std::vector<std::string> words;
    if (!ReadJson(value.is_array() ? value : json::value(json::array(1, value)), words))
      words = {JsonText(value)};
    table.rows.push_back({name, CellText(Joined(words, ","))});
  }
  context.Show(settings->json, table);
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

int WarnOfFewerReplicas(Context& context, std::uint64_t replicas) {
  int exit = kExitOk;
  const auto settings = context.AdminGet<admin::Settings>("/v1/admin/settings", &exit);
  if (!settings || replicas == 0) return exit;
  const std::uint64_t before = (settings->replicas - 1) / 2;
  if (const std::uint64_t after = (replicas - 1) / 2; after < before) {
    context.err << "warning: the number of lost nodes that a shard survives falls from " << before
                << " to " << after << '\n';
  }
  return exit;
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
  const auto* force = command->add_flag("--force")->description(
      "Lower replicas although that ends the tolerance of a zone's loss.");
  command->callback([&context, name, value, word, force] {
    context.run = [name, value, word, forced = force->count() > 0](Context& c) {
      if (*name == "replicas") {
        if (const int exit = WarnOfFewerReplicas(c, *value); exit != kExitOk) return exit;
      }
      json::object body{{*name, *value}};
      if (forced) body["safe"] = false;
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
  auto* dry_run = rebalance->add_flag("--dry-run", *dry,
                                      "Show the plan with reasons, without changing anything.");
  AddSwitch(rebalance, context, "on");
  AddSwitch(rebalance, context, "off");
  AddSet(rebalance, context);
  // They would inherit the flag, and make their change all the same.
  for (CLI::App* change : rebalance->get_subcommands({})) change->excludes(dry_run);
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
