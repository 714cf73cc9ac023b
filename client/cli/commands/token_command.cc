// Tokens for whoever shall use a cluster. `new`: nodes know it by a line in a file. The others: by
// a decree, all nodes at once. It is made here, and only its hash leaves this machine.
#include "client/cli/auth_file.h"
#include "client/cli/context.h"
#include "kv/auth/token.h"
#include "kv/json/admin_store.h"
#include "kv/text/token_file.h"

namespace decree::cli {
namespace {

constexpr char kTokens[] = "/v1/admin/tokens";

struct TokenArgs {
  std::string name;
  std::string role = "read";
  std::string prefix;
  std::string auth_file;
};

int NewTokenFor(Context& context, const TokenArgs& args) {
  const std::string token = NewToken();
  const TokenEntry entry{args.name, {ParseRole(args.role), args.prefix}, HashToken(token)};
  const std::string line = ToLine(entry);
  // What the nodes would refuse, such as a name of two words, is refused here.
  if (const Status sound = CheckTokenLine(entry); !sound) return context.Fail(sound.error());
  if (!args.auth_file.empty()) {
    const Status appended = AppendToAuthFile(args.auth_file, entry);
    if (!appended) return context.Fail(appended.error());
  }
  if (!args.auth_file.empty() && !context.json_wanted()) {
    context.out << token << '\n';  // nothing else, so that it can go into a file
    return kExitOk;
  }
  return context.Show(json::object{{"token", token}, {"line", line}},
                      Table{{"TOKEN", "LINE FOR --auth-file"}, {{token, line}}});
}

// Nothing but the token goes to the output, so that it can go into a file.
int AddTokenFor(Context& context, const TokenArgs& args) {
  const std::string token = NewToken();
  const TokenEntry entry{args.name, {ParseRole(args.role), args.prefix}, HashToken(token)};
  if (const Status sound = CheckTokenInput(entry); !sound) return context.Fail(sound.error());
  int exit = kExitOk;
  json::object asked{{"role", args.role}};
  if (!args.prefix.empty()) asked["prefix"] = args.prefix;
  asked["hash"] = ToText(entry.hash);
  auto answer = context.Admin<admin::Token>("PUT", kTokens + ("/" + args.name), asked, &exit);
  if (!answer) return exit;
  if (context.json_wanted()) {
    answer->json.as_object().emplace("token", token);
    context.out << JsonText(answer->json) << '\n';
    return kExitOk;
  }
  context.out << token << '\n';
  if (answer->note) context.err << *answer->note << '\n';
  return kExitOk;
}

int ListTokens(Context& context) {
  int exit = kExitOk;
  const auto tokens = context.AdminGet<admin::Tokens>(kTokens, &exit);
  if (!tokens) return exit;
  Table table{{"NAME", "ROLE", "PREFIX"}, {}, "The cluster stores no tokens."};
  for (const admin::Token& token : tokens->tokens) {
    table.rows.push_back({token.name, token.role, CellText(token.prefix)});
  }
  return context.Show(tokens->json, table);
}

// A path: a name with a slash or a colon in it would be another one.
int RemoveToken(Context& context, const std::string& name) {
  if (!IsTokenName(name)) {
    return context.Fail(Error(Errc::kNotFound, "invalid token name; see `decree token list`"));
  }
  const std::string done = context.format() == Format::kPlain
                               ? "the token of " + name + " counts no more"
                               : "token " + name + " revoked";
  return context.AdminDo("DELETE", kTokens + ("/" + name), json::value(), done);
}

CLI::App* AddMaker(CLI::App* group, Context& context, const char* name, const char* about,
                   int (*run)(Context&, const TokenArgs&), const std::shared_ptr<TokenArgs>& args) {
  auto* make = group->add_subcommand(name, about);
  make->add_option("NAME", args->name, "Name of the token's owner; one word.")->required();
  make->add_option("--role", args->role, "Access level.")
      ->check(CLI::IsMember({"read", "write", "admin"}))
      ->capture_default_str();
  make->add_option("--prefix", args->prefix, "Restrict the token to keys with this prefix.")
      ->type_name("PREFIX");
  make->callback(
      [&context, args, run] { context.run = [args, run](Context& c) { return run(c, *args); }; });
  return make;
}

}  // namespace

void AddTokenCommand(CLI::App& app, Context& context) {
  auto* token = app.add_subcommand("token", "Create, list and revoke access tokens.");
  token->require_subcommand(1);
  AddMaker(token, context, "add",
           "Create a token and register it with the whole cluster.\n"
           "Replaces any token that was added with the same NAME.",
           AddTokenFor, std::make_shared<TokenArgs>());
  token->add_subcommand("list", "List the tokens created with `decree token add`.")
      ->callback([&context] { context.run = ListTokens; });
  auto name = std::make_shared<std::string>();
  auto* remove = token->add_subcommand("remove", "Revoke a token created with `decree token add`.");
  remove->add_option("NAME", *name, "Token name, as shown by `decree token list`.")->required();
  remove->callback(
      [&context, name] { context.run = [name](Context& c) { return RemoveToken(c, *name); }; });
  const auto args = std::make_shared<TokenArgs>();
  AddMaker(token, context, "new",
           "Create a token and its line for `decreed --auth-file`.\n"
           "The line contains a hash of the token. The cluster is not contacted.",
           NewTokenFor, args)
      ->add_option("--auth-file", args->auth_file,
                   "Append the line to this file and print only the token.")
      ->type_name("FILE");
}

}  // namespace decree::cli
