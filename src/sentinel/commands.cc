#include "sentinel/commands.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "acl/user.h"
#include "base/errors.h"
#include "base/numbers.h"
#include "base/text.h"
#include "base/version.h"
#include "sentinel/group_commands.h"

namespace cobnut::sentinel {
namespace {

std::span<const Command> all_commands();
std::span<const Command> client_subcommands();
std::span<const Command> command_subcommands();

// Finds a command by its name, or a subcommand by the part after the bar.
const Command* find(std::span<const Command> commands, Bytes word) {
  const auto found = std::ranges::find_if(commands, [&](const Command& command) {
    return equal_ignore_case(command.name.substr(command.name.find('|') + 1), word);
  });
  return found == commands.end() ? nullptr : &*found;
}

void reply_wrong_arity(Call& call, Bytes name) {
  call.reply.error_format(err::kWrongArity, shown_size(name), name.data());
}

// ---- the login

// The user `default` is this port's own. All others are the member's. False: the reply is an error.
bool log_in(Call& call, Bytes user, Bytes password) {
  std::string hash = acl::password_hash(password);
  const bool is_own_user = user != acl::kDefaultUser;
  const bool is_accepted = is_own_user ? call.member.accepts_own_user(user, password)
                                       : call.member.settings().user.accepts(hash);
  if (!is_accepted) {
    call.reply.error(err::kWrongPass);
    return false;
  }
  call.client.is_logged_in = true;
  call.client.is_own_user = is_own_user;
  call.client.password_hash = std::move(hash);
  return true;
}

// Without a password, `AUTH default x` succeeds and `AUTH x` gets an error that libraries know.
void cmd_auth(Call& call) {
  if (call.args.size() > 3) return call.reply.error(err::kSyntax);
  const bool has_user = call.args.size() == 3;
  if (!has_user && !call.member.settings().user.needs_password())
    return call.reply.error(err::kNoPassword);
  if (log_in(call, has_user ? call.args[1] : acl::kDefaultUser, call.args.back())) call.reply.ok();
}

bool is_one_word(Bytes text) {
  return std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; });
}

// False: the reply is an error.
bool check_client_name(Call& call, Bytes name) {
  if (!is_one_word(name))
    call.reply.error(err::kClientName);
  else if (name.size() > kNameBytesMax)
    call.reply.error_format("ERR A client's name may have at most %zu bytes", kNameBytesMax);
  return !call.reply.failed();
}

void reply_hello(Call& call) {
  Reply& reply = call.reply;
  reply.set_resp(call.client.resp);
  reply.map(6);
  for (const Bytes word :
       {Bytes("server"), Bytes("redis"), Bytes("version"), Bytes(redis_version())})
    reply.bulk(word);
  reply.bulk("proto");
  reply.integer(call.client.resp);
  reply.bulk("id");
  reply.integer(static_cast<int64_t>(call.client.id));
  for (const Bytes word : {"mode", "sentinel", "modules"}) reply.bulk(word);
  reply.array(0);
}

// Lettuce tries the next Sentinel only if its handshake fails.
void cmd_hello(Call& call) {
  if (turn_away_if_outside(call)) return;
  const std::span<const Bytes> args = call.args;
  const std::optional<int64_t> resp = args.size() > 1 ? parse_int(args[1]) : call.client.resp;
  if (!resp) return call.reply.error(err::kProtocolNotInteger);
  if (*resp != 2 && *resp != 3) return call.reply.error(err::kNoProto);
  std::span<const Bytes> login;
  std::optional<Bytes> name;
  for (size_t i = 2; i < args.size(); i++) {
    if (equal_ignore_case(args[i], "auth") && i + 2 < args.size()) {
      login = args.subspan(i + 1, 2);
      i += 2;
    } else if (equal_ignore_case(args[i], "setname") && i + 1 < args.size()) {
      name = args[++i];
      if (!check_client_name(call, *name)) return;
    } else {
      return call.reply.error_format(err::kHelloOption, shown_size(args[i]), args[i].data());
    }
  }
  if (!login.empty() && !log_in(call, login[0], login[1])) return;
  if (call.needs_login()) return call.reply.error(err::kHelloNoAuth);
  if (name) call.client.name = *name;
  call.client.resp = static_cast<int>(*resp);
  reply_hello(call);
}

// ---- the connection

void cmd_ping(Call& call) {
  if (call.args.size() > 2) return reply_wrong_arity(call, "ping");
  call.client.has_pinged = true;
  const bool has_text = call.args.size() == 2;
  if (call.client.is_in_subscriber_mode()) {
    call.reply.array(2);
    call.reply.bulk("pong");
    return call.reply.bulk(has_text ? call.args[1] : Bytes());
  }
  has_text ? call.reply.bulk(call.args[1]) : call.reply.simple("PONG");
}

void cmd_quit(Call& call) {
  call.client.is_closing = true;
  call.reply.ok();
}

void cmd_client_id(Call& call) { call.reply.integer(static_cast<int64_t>(call.client.id)); }

void cmd_client_getname(Call& call) {
  call.client.name.empty() ? call.reply.null() : call.reply.bulk(call.client.name);
}

void cmd_client_setname(Call& call) {
  if (!check_client_name(call, call.args[2])) return;
  call.client.name = call.args[2];
  call.reply.ok();
}

// The value is not kept, because no command of this port lists clients. In RESP2, this command
// ends the handshake of a library.
void cmd_client_setinfo(Call& call) {
  if (turn_away_if_outside(call)) return;
  const Bytes field = call.args[2];
  if (!equal_ignore_case(field, "lib-name") && !equal_ignore_case(field, "lib-ver"))
    return call.reply.error_format(err::kClientAttribute, shown_size(field), field.data());
  if (!is_one_word(call.args[3]))
    return call.reply.error_format(err::kClientAttributeText, shown_size(field), field.data());
  call.reply.ok();
}

// Libraries send their switches for keys and eviction to Sentinels too. There are no keys here.
void cmd_client_switch(Call& call) {
  const bool is_valid =
      equal_ignore_case(call.args[2], "on") || equal_ignore_case(call.args[2], "off");
  is_valid ? call.reply.ok() : call.reply.error(err::kSyntax);
}

void cmd_client_help(Call& call) { reply_help(call, client_subcommands()); }

// ---- pub/sub

void confirm(Call& call, Bytes kind, std::optional<Bytes> name) {
  call.reply.push(3);
  call.reply.bulk(kind);
  name ? call.reply.bulk(*name) : call.reply.null();
  call.reply.integer(static_cast<int64_t>(call.client.subscriptions()));
}

// A request beyond the limits subscribes to nothing.
void subscribe(Call& call, Bytes kind, Client::Names& names) {
  const std::span<const Bytes> wanted = call.args.subspan(1);
  const auto added = static_cast<size_t>(
      std::ranges::count_if(wanted, [&](Bytes name) { return !names.contains(name); }));
  if (call.client.subscriptions() + added > kSubscriptionsMax ||
      std::ranges::any_of(wanted, [](Bytes name) { return name.size() > kNameBytesMax; })) {
    return call.reply.error_format(
        "ERR A client of this port may have %zu subscriptions of at most %zu bytes each",
        kSubscriptionsMax, kNameBytesMax);
  }
  for (const Bytes name : wanted) {
    names.emplace(name);
    confirm(call, kind, name);
  }
}

void unsubscribe(Call& call, Bytes kind, Client::Names& names) {
  std::vector<std::string> unwanted(call.args.begin() + 1, call.args.end());
  if (unwanted.empty()) unwanted.assign(names.begin(), names.end());
  if (unwanted.empty()) confirm(call, kind, std::nullopt);
  for (const std::string& name : unwanted) {
    names.erase(name);
    confirm(call, kind, name);
  }
}

void cmd_subscribe(Call& call) { subscribe(call, "subscribe", call.client.channels); }
void cmd_psubscribe(Call& call) { subscribe(call, "psubscribe", call.client.patterns); }
void cmd_unsubscribe(Call& call) { unsubscribe(call, "unsubscribe", call.client.channels); }
void cmd_punsubscribe(Call& call) { unsubscribe(call, "punsubscribe", call.client.patterns); }

void cmd_publish(Call& call) {
  call.reply.error("ERR Only the failover group itself publishes on this port");
}

// ---- COMMAND

// Returns the commands that the arguments after the subcommand name, or else all of them. An
// unknown name gives nullptr.
std::vector<const Command*> named_commands(const Call& call) {
  std::vector<const Command*> commands;
  for (size_t i = 2; i < call.args.size(); i++)
    commands.push_back(find(all_commands(), call.args[i]));
  if (!commands.empty()) return commands;
  for (const Command& command : all_commands()) commands.push_back(&command);
  return commands;
}

// No command has flags, keys, ACL categories or tips. Subcommands are left to HELP.
void cmd_command_info(Call& call) {
  const std::vector<const Command*> commands = named_commands(call);
  call.reply.array(commands.size());
  for (const Command* command : commands) {
    if (command == nullptr) {
      call.reply.null();
      continue;
    }
    call.reply.array(10);
    call.reply.bulk(command->name);
    call.reply.integer(command->arity);
    call.reply.set(0);
    for (int i = 0; i < 3; i++) call.reply.integer(0);
    for (int i = 0; i < 4; i++) call.reply.set(0);
  }
}

void cmd_command_docs(Call& call) {
  std::vector<const Command*> commands = named_commands(call);
  std::erase(commands, nullptr);
  call.reply.map(commands.size());
  for (const Command* command : commands) {
    call.reply.bulk(command->name);
    call.reply.map(2);
    for (const Bytes word : {Bytes("summary"), command->summary, Bytes("group"), Bytes("sentinel")})
      call.reply.bulk(word);
  }
}

void cmd_command_count(Call& call) {
  call.reply.integer(static_cast<int64_t>(all_commands().size()));
}

void cmd_command_list(Call& call) {
  call.reply.array(all_commands().size());
  for (const Command& command : all_commands()) call.reply.bulk(command.name);
}

void cmd_command_help(Call& call) { reply_help(call, command_subcommands()); }

// ---- the tables

constexpr Command kClientSubcommands[] = {
    {"client|getname", 2, cmd_client_getname, "Return the name of this connection."},
    {"client|id", 2, cmd_client_id, "Return the id of this connection."},
    {"client|setinfo", 4, cmd_client_setinfo, "Accept the name or the version of a library.",
     "<option> <value>"},
    {"client|setname", 3, cmd_client_setname, "Name this connection.", "<name>"},
    {"client|help", 2, cmd_client_help, "Print this help."},
    {"client|no-evict", 3, cmd_client_switch},
    {"client|no-touch", 3, cmd_client_switch},
    {"client|tracking", -3, cmd_client_switch},
};

constexpr Command kCommandSubcommands[] = {
    {"command|count", 2, cmd_command_count, "Return the number of commands."},
    {"command|docs", -2, cmd_command_docs, "Return the summaries of commands.", "[<name> ...]"},
    {"command|info", -2, cmd_command_info, "Return the arities of commands.", "[<name> ...]"},
    {"command|list", 2, cmd_command_list, "Return the names of all commands."},
    {"command|help", 2, cmd_command_help, "Print this help."},
};

constexpr Command for_subscribers(Command command) {
  command.runs_for_subscribers = true;
  return command;
}

constexpr Command before_login(Command command) {
  command.runs_before_login = true;
  return command;
}

constexpr Command kCommands[] = {
    {"sentinel", -2, nullptr, "Ask about the failover group.", "", sentinel_subcommands},
    {"client", -2, nullptr, "Name or identify the connection.", "", client_subcommands},
    {"command", -1, cmd_command_info, "Describe the commands.", "", command_subcommands},
    {"info", -1, cmd_info, "Show the state of this port and of the group."},
    {"role", 1, cmd_role, "Return the role sentinel, and the name of the master."},
    {"publish", 3, cmd_publish, "Is refused on this port."},
    before_login({"auth", -2, cmd_auth, "Log in with sentinel-requirepass, or as a user."}),
    before_login({"hello", -1, cmd_hello, "Choose the protocol, and log in."}),
    before_login(for_subscribers({"quit", -1, cmd_quit, "Close the connection."})),
    for_subscribers({"ping", -1, cmd_ping, "Check the connection."}),
    for_subscribers({"subscribe", -2, cmd_subscribe, "Listen to events."}),
    for_subscribers({"psubscribe", -2, cmd_psubscribe, "Listen to events that match a pattern."}),
    for_subscribers({"unsubscribe", -1, cmd_unsubscribe, "Stop listening to events."}),
    for_subscribers({"punsubscribe", -1, cmd_punsubscribe, "Stop listening to a pattern."}),
};

std::span<const Command> all_commands() { return kCommands; }
std::span<const Command> client_subcommands() { return kClientSubcommands; }
std::span<const Command> command_subcommands() { return kCommandSubcommands; }

// nullptr: the reply is an error. Libraries look for the first words of these errors.
const Command* look_up(Call& call) {
  const Bytes name = call.args[0];
  const Command* const command = find(kCommands, name);
  if (command == nullptr) {
    call.reply.error_format("ERR unknown command '%.*s': this port speaks only Sentinel's protocol",
                            shown_size(name), name.data());
  }
  if (command == nullptr || command->subcommands == nullptr || call.args.size() == 1)
    return command;
  const Bytes word = call.args[1];
  const Command* const subcommand = find(command->subcommands(), word);
  if (subcommand == nullptr) {
    call.reply.error_format("ERR unknown subcommand '%.*s'. Try %s HELP.", shown_size(word),
                            word.data(), to_upper(name).c_str());
  }
  return subcommand;
}

}  // namespace

void run_command(Call& call) {
  const Command* const command = look_up(call);
  if (command == nullptr) return;
  const auto least = static_cast<size_t>(std::abs(command->arity));
  if (call.args.size() < least || (command->arity > 0 && call.args.size() > least))
    return reply_wrong_arity(call, command->name);
  if (call.needs_login() && !command->runs_before_login) return call.reply.error(err::kNoAuth);
  if (call.client.is_in_subscriber_mode() && !command->runs_for_subscribers) {
    return call.reply.error_format(
        "ERR Can't execute '%.*s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
        "are "
        "allowed in this context",
        shown_size(command->name), command->name.data());
  }
  command->run(call);
}

}  // namespace cobnut::sentinel
