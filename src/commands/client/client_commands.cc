// CLIENT: the connections of this process, as its clients may see, name and close them.
#include <string>

#include "base/clock.h"
#include "base/text.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "commands/client/client_support.h"
#include "commands/client/client_tracking.h"
#include "commands/client/client_view.h"
#include "commands/families.h"
#include "executor/home_loop.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// -- CLIENT ID, GETNAME, SETNAME, INFO, LIST

void cmd_client_id(Context& cx, Args) {
  cx.reply.integer(static_cast<int64_t>(cx.session->client.id));
}

// With "redirect", a replica answers with the address of its master. Other arguments are ignored.
void cmd_client_capa(Context& cx, Args args) {
  for (const Bytes arg : args.argv().subspan(2)) {
    if (!equal_ignore_case(arg, "redirect")) continue;
    cx.session->client.routed = true;
    cx.session->info().takes_redirects.store(true, std::memory_order_relaxed);
  }
  cx.reply.ok();
}

void cmd_client_getname(Context& cx, Args) {
  const std::string name = cx.server.clients.name(cx.session->info());
  name.empty() ? cx.reply.null() : cx.reply.bulk(name);
}

void cmd_client_setname(Context& cx, Args args) {
  if (!client_name_valid(cx, args[2])) return;
  cx.server.clients.set_name(cx.session->info(), std::string(args[2]));
  cx.reply.ok();
}

void cmd_client_info(Context& cx, Args) {
  cx.reply.verbatim(client_line(cx, cx.session->info(), monotonic_clock_ms()), "txt");
}

void cmd_client_list(Context& cx, Args args) {
  const auto filter = ClientFilter::parse(cx, args, ClientFilter::For::kList);
  if (!filter) return;
  const int64_t now_ms = monotonic_clock_ms();
  std::string lines;
  for (const auto& info : matching_clients(cx, *filter)) lines += client_line(cx, *info, now_ms);
  cx.reply.verbatim(lines, "txt");
}

// -- CLIENT KILL

void kill_client(Context& cx, ClientInfo& info) {
  if (info.id == cx.session->client.id) return cx.session->close_after_reply();
  cx.server.kill(info);
}

// The old form, CLIENT KILL addr:port, replies OK and may kill the client that asks; the new one
// counts and by default does not.
void cmd_client_kill(Context& cx, Args args) {
  const bool old_form = args.size() == 3;
  const std::optional<ClientFilter> filter =
      old_form ? ClientFilter::of_address(args[2])
               : ClientFilter::parse(cx, args, ClientFilter::For::kKill);
  if (!filter) return;
  const auto clients = matching_clients(cx, *filter);
  for (const auto& info : clients) kill_client(cx, *info);
  if (!old_form) return cx.reply.integer(static_cast<int64_t>(clients.size()));
  clients.empty() ? cx.reply.error(err::kNoSuchClient) : cx.reply.ok();
}

// -- CLIENT IMPORT-SOURCE, NO-EVICT, NO-TOUCH, REPLY, SETINFO

// Nothing: the error is replied.
std::optional<bool> on_or_off(Context& cx, Bytes arg) {
  if (equal_ignore_case(arg, "on")) return true;
  if (equal_ignore_case(arg, "off")) return false;
  return nothing(cx, err::kSyntax);
}

// As on Valkey, the flag outlasts the end of import-mode.
void cmd_client_import_source(Context& cx, Args args) {
  if (!cx.server.options.current().import_mode && !equal_ignore_case(args[2], "off"))
    return cx.reply.error(err::kNoImportMode);
  const std::optional<bool> on = on_or_off(cx, args[2]);
  if (!on) return;
  cx.session->set_imports(*on);
  cx.reply.ok();
}

// Spares the client when maxmemory-clients is reached (executor/admission/client_memory.h).
void cmd_client_no_evict(Context& cx, Args args) {
  const std::optional<bool> on = on_or_off(cx, args[2]);
  if (!on) return;
  cx.session->info().no_evict.store(*on, std::memory_order_relaxed);
  cx.reply.ok();
}

void cmd_client_no_touch(Context& cx, Args args) {
  const std::optional<bool> on = on_or_off(cx, args[2]);
  if (!on) return;
  cx.session->set_no_touch(*on);
  cx.reply.ok();
}

// Only ON has a reply of its own.
void cmd_client_reply(Context& cx, Args args) {
  using ReplyMode = Session::ReplyMode;
  Session& session = *cx.session;
  if (equal_ignore_case(args[2], "on")) {
    session.set_replies(ReplyMode::kOn);
    cx.reply.ok();
  } else if (equal_ignore_case(args[2], "off")) {
    session.set_replies(ReplyMode::kOff);
  } else if (equal_ignore_case(args[2], "skip")) {
    if (session.replies() != ReplyMode::kOff) session.set_replies(ReplyMode::kSkipNext);
  } else {
    cx.reply.error(err::kSyntax);
  }
}

void cmd_client_setinfo(Context& cx, Args args) {
  const Bytes attribute = args[2];
  const Bytes value = args[3];
  std::string ClientLibrary::*field = nullptr;
  if (equal_ignore_case(attribute, "lib-name")) field = &ClientLibrary::name;
  if (equal_ignore_case(attribute, "lib-ver")) field = &ClientLibrary::version;
  if (field == nullptr)
    return cx.reply.error_format(err::kClientAttribute, shown_size(attribute), attribute.data());
  if (!fits_client_field(value))
    return cx.reply.error_format(err::kClientAttributeText, shown_size(attribute),
                                 attribute.data());
  const MemoryClaim claim(cx, value.size());
  if (!claim) return;
  cx.server.clients.set_library(cx.session->info(), field, std::string(value));
  cx.reply.ok();
}

// -- CLIENT PAUSE, UNPAUSE, UNBLOCK

// Runs with every shard held, so that nothing that it stops is under way.
void cmd_client_pause(Context& cx, Args args) {
  if (args.size() > 4) return reply_subcommand_syntax(cx, args);
  ClientPause::Kind kind = ClientPause::Kind::kAll;
  if (args.size() == 4 && equal_ignore_case(args[3], "write")) {
    kind = ClientPause::Kind::kWrites;
  } else if (args.size() == 4 && !equal_ignore_case(args[3], "all")) {
    return cx.reply.error(err::kPauseMode);
  }
  const std::optional<int64_t> timeout_ms = timeout_argument(cx, args[2]);
  if (!timeout_ms) return;
  const int64_t now_ms = monotonic_clock_ms();
  cx.server.client_pause.begin(kind, add_ms(now_ms, *timeout_ms), now_ms);
  const int64_t left_ms = cx.server.client_pause.until_ms() - now_ms;
  for (Shard* shard : cx.keys.shards())
    shard->keyspace.pause_expiry(add_ms(shard->keyspace.clock_ms(), left_ms));
  cx.reply.ok();
}

void cmd_client_unpause(Context& cx, Args) {
  cx.server.client_pause.end();
  for (Shard* shard : cx.keys.shards()) shard->keyspace.pause_expiry(0);
  cx.server.resume_clients();
  cx.reply.ok();
}

void cmd_client_unblock(Context& cx, Args args) {
  if (args.size() > 4) return reply_subcommand_syntax(cx, args);
  UnblockReason how = UnblockReason::kTimeout;
  if (args.size() == 4 && equal_ignore_case(args[3], "error")) {
    how = UnblockReason::kError;
  } else if (args.size() == 4 && !equal_ignore_case(args[3], "timeout")) {
    return cx.reply.error(err::kUnblockReason);
  }
  const std::optional<int64_t> id = integer_argument(cx, args[2]);
  if (!id) return;
  const std::shared_ptr<ClientInfo> info = cx.server.clients.find(static_cast<uint64_t>(*id));
  cx.reply.integer(info != nullptr && wake_client(*info, how) ? 1 : 0);
}

constexpr Bytes kClientHelp[] = {
    "CACHING (YES|NO)",
    "    Whether the keys of the next command are tracked, after TRACKING with OPTIN or OPTOUT.",
    "CAPA <capability> ...",
    "    Tells what the client is able to do. \"redirect\": a replica sends it to its master.",
    "GETNAME",
    "    The name of this connection.",
    "GETREDIR",
    "    The connection that is told of changes instead of this one; 0: none, -1: no tracking.",
    "ID",
    "    The number of this connection; no two connections ever have the same.",
    "IMPORT-SOURCE (ON|OFF)",
    "    Whether this connection sees expired keys while import-mode is on.",
    "INFO",
    "    The facts of this connection, as in CLIENT LIST.",
    "KILL <ip:port>",
    "    Closes the connection from <ip:port>.",
    "KILL <option> <value> [<option> <value> [...]]",
    "    Closes the connections that all options hold for, and counts them. Options:",
    "    * ADDR (<ip:port>|<unixsocket>:0)",
    "      Made from this address.",
    "    * CAPA <letters>",
    "      With these capabilities. r: it has sent CLIENT CAPA REDIRECT.",
    "    * DB <index>",
    "      Using this database.",
    "    * FLAGS <letters>",
    "      With these flags, as CLIENT LIST shows them.",
    "    * ID <id> [<id> ...]",
    "      With one of these numbers.",
    "    * IDLE <seconds>",
    "      Without a command for this long.",
    "    * IP <ip>",
    "      Made from this host.",
    "    * LADDR (<ip:port>|<unixsocket>:0)",
    "      Made to this address of the server.",
    "    * LIB-NAME <name>, LIB-VER <version>",
    "      Told by CLIENT SETINFO.",
    "    * MAXAGE <seconds>",
    "      At least as old as this.",
    "    * NAME <name>",
    "      Told by CLIENT SETNAME.",
    "    * SKIPME (YES|NO)",
    "      Whether this connection is spared (default: yes).",
    "    * TYPE (NORMAL|MASTER|PRIMARY|REPLICA|PUBSUB)",
    "      Of this type.",
    "    * USER <username>",
    "      Authenticated as this user.",
    "    NOT- before an option, as in NOT-TYPE: where it does not hold.",
    "LIST [<option> <value> [<option> <value> [...]]]",
    "    The facts of all connections, or of some, one a line. Options as those of KILL.",
    "NO-EVICT (ON|OFF)",
    "    Whether this connection is spared when clients use too much memory.",
    "NO-TOUCH (ON|OFF)",
    "    Whether this connection's commands leave the idle times of keys as they are.",
    "PAUSE <milliseconds> [WRITE|ALL]",
    "    Lets all commands, or those that write, wait for some time.",
    "REPLY (ON|OFF|SKIP)",
    "    Whether this connection wants replies; SKIP: not the next one.",
    "SETINFO (LIB-NAME|LIB-VER) <value>",
    "    Tells the name or the version of the client's library.",
    "SETNAME <name>",
    "    Names this connection.",
    "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]] [OPTIN] [OPTOUT] [NOLOOP]",
    "    Whether this connection is told when keys that it has read change.",
    "TRACKINGINFO",
    "    How this connection is tracked.",
    "UNBLOCK <id> [TIMEOUT|ERROR]",
    "    Ends another connection's blocking command: its time is over, or with an error.",
    "UNPAUSE",
    "    Ends CLIENT PAUSE.",
};

void cmd_client_help(Context& cx, Args) { reply_help(cx, kClientHelp); }

constexpr uint64_t kOwn = kNoscript | kLoading | kStale | kKeepsModes;
constexpr uint64_t kOthers = kAdmin | kNoscript | kLoading | kStale | kSolo | kKeepsModes;

constexpr CommandSpec kClientTable[] = {
    {.name = "client|caching",
     .run = cmd_client_caching,
     .arity = 3,
     .flags = kOwn | kSolo,
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Says whether the keys of the next command are tracked.",
     .syntax = "mode{YES | NO}"},
    {.name = "client|capa",
     .run = cmd_client_capa,
     .arity = -3,
     .flags = kOwn,
     .since = "8.0.0",
     .complexity = "O(1)",
     .summary = "Tells what the client is able to do, such as to follow a redirection.",
     .syntax = "capability..."},
    {.name = "client|getname",
     .run = cmd_client_getname,
     .arity = 2,
     .flags = kOwn,
     .since = "2.6.9",
     .complexity = "O(1)",
     .summary = "Returns the name of the connection."},
    {.name = "client|getredir",
     .run = cmd_client_getredir,
     .arity = 2,
     .flags = kOwn,
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Returns the connection that is told of changed keys instead of this one."},
    {.name = "client|help",
     .run = cmd_client_help,
     .arity = 2,
     .flags = kLoading | kStale | kKeepsModes,
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands of CLIENT."},
    {.name = "client|id",
     .run = cmd_client_id,
     .arity = 2,
     .flags = kOwn,
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Returns the number of the connection."},
    {.name = "client|import-source",
     .run = cmd_client_import_source,
     .arity = 3,
     .flags = kOwn,
     .since = "8.1.0",
     .complexity = "O(1)",
     .summary = "Says whether the connection sees expired keys while import-mode is on.",
     .syntax = "enabled{ON | OFF}"},
    {.name = "client|info",
     .run = cmd_client_info,
     .arity = 2,
     .flags = kOwn | kSolo,
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Returns the facts of the connection.",
     .tips = "nondeterministic_output"},
    {.name = "client|kill",
     .run = cmd_client_kill,
     .arity = -3,
     .flags = kOthers,
     .since = "2.4.0",
     .complexity = "O(N) where N is the number of connections",
     .summary = "Closes connections.",
     .syntax =
         "filter{ip:port:string!2.8.12 | new-format{[ID client-id:integer@2.8.12] | [TYPE "
         "normal_master_slave_pubsub@2.8.12{NORMAL | MASTER@3.2.0 | SLAVE | REPLICA@5.0.0 | "
         "PUBSUB}] | [USER username] | [ADDR ip:port:string] | [LADDR ip:port:string@6.2.0] | "
         "[SKIPME yes/no] | [MAXAGE seconds@7.4.0] | [IDLE seconds@9.0.0] | [IP ip@9.0.0] | [NAME "
         "name@9.0.0] | [LIB-NAME lib-name@9.0.0] | [LIB-VER lib-ver@9.0.0] | [FLAGS flags@9.0.0] "
         "| [DB index@9.0.0] | [NOT-ID not-id@9.0.0{client-id:integer...}] | [NOT-TYPE "
         "not-type@9.0.0{NORMAL | MASTER | REPLICA | PUBSUB}] | [NOT-USER username@9.0.0] | "
         "[NOT-ADDR ip:port:string@9.0.0] | [NOT-LADDR ip:port:string@9.0.0] | [NOT-IP ip@9.0.0] | "
         "[NOT-NAME name@9.0.0] | [NOT-LIB-NAME lib-name@9.0.0] | [NOT-LIB-VER lib-ver@9.0.0] | "
         "[NOT-FLAGS flags@9.0.0] | [NOT-DB index@9.0.0] | [CAPA capa@9.0.0] | [NOT-CAPA "
         "capa@9.0.0]}...}",
     .history =
         "2.8.12 The form with options.\n2.8.12 ID.\n3.2.0 TYPE MASTER.\n5.0.0 REPLICA, of "
         "which SLAVE is the old name.\n6.2.0 LADDR.\n7.4.0 MAXAGE.\n9.0.0 (Valkey) Several "
         "ids, CAPA, DB, FLAGS, IDLE, IP, LIB-NAME, LIB-VER, NAME; NOT- before an option.\n"},
    {.name = "client|list",
     .run = cmd_client_list,
     .arity = -2,
     .flags = kOthers,
     .since = "2.4.0",
     .complexity = "O(N) where N is the number of connections",
     .summary = "Lists the connections.",
     .syntax =
         "[TYPE normal_master_replica_pubsub@5.0.0{NORMAL | MASTER | REPLICA | PUBSUB}] [ID "
         "id@6.2.0{client-id:integer...}] [USER username@9.0.0] [ADDR ip:port:string@9.0.0] [LADDR "
         "ip:port:string@9.0.0] [SKIPME yes/no@9.0.0] [MAXAGE seconds@9.0.0] [IDLE seconds@9.0.0] "
         "[IP ip@9.0.0] [NAME name@9.0.0] [LIB-NAME lib-name@9.0.0] [LIB-VER lib-ver@9.0.0] [FLAGS "
         "flags@9.0.0] [DB index@9.0.0] [NOT-ID not-id@9.0.0{client-id:integer...}] [NOT-TYPE "
         "not-type@9.0.0{NORMAL | MASTER | REPLICA | PUBSUB}] [NOT-USER username@9.0.0] [NOT-ADDR "
         "ip:port:string@9.0.0] [NOT-LADDR ip:port:string@9.0.0] [NOT-IP ip@9.0.0] [NOT-NAME "
         "name@9.0.0] [NOT-LIB-NAME lib-name@9.0.0] [NOT-LIB-VER lib-ver@9.0.0] [NOT-FLAGS "
         "flags@9.0.0] [NOT-DB index@9.0.0] [CAPA capa@9.0.0] [NOT-CAPA capa@9.0.0]",
     .tips = "nondeterministic_output",
     .history =
         "2.8.12 Field id.\n5.0.0 TYPE.\n6.0.0 Field user.\n6.2.0 ID; fields argv-mem, tot-mem, "
         "laddr, redir.\n7.0.0 Fields resp, multi-mem, rbs, rbp.\n7.0.3 Field ssub.\n7.2.0 Fields "
         "lib-name and lib-ver.\n8.0.0 (Valkey) Fields tot-net-in, tot-net-out, tot-cmds.\n9.0.0 "
         "(Valkey) The options of CLIENT KILL.\n"},
    {.name = "client|no-evict",
     .run = cmd_client_no_evict,
     .arity = 3,
     .flags = kAdmin | kNoscript | kLoading | kStale | kKeepsModes,
     .since = "7.0.0",
     .complexity = "O(1)",
     .summary = "Says whether the connection may be closed when clients use too much memory.",
     .syntax = "enabled{ON | OFF}"},
    {.name = "client|no-touch",
     .run = cmd_client_no_touch,
     .arity = 3,
     .flags = kOwn,
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Says whether the connection's commands change the idle times of keys.",
     .syntax = "enabled{ON | OFF}"},
    {.name = "client|pause",
     .run = cmd_client_pause,
     .arity = -3,
     .flags = kAdmin | kNoscript | kLoading | kStale | kKeepsModes,
     .route = Route::kAll,
     .since = "3.0.0",
     .complexity = "O(N) where N is the number of shards",
     .summary = "Lets the commands of all connections wait for some time.",
     .syntax = "timeout:integer [mode@6.2.0{WRITE | ALL}]",
     .history = "6.2.0 WRITE, and expiry that rests meanwhile.\n"},
    {.name = "client|reply",
     .run = cmd_client_reply,
     .arity = 3,
     .flags = kOwn,
     .since = "3.2.0",
     .complexity = "O(1)",
     .summary = "Says whether the connection wants replies.",
     .syntax = "action{ON | OFF | SKIP}"},
    {.name = "client|setinfo",
     .run = cmd_client_setinfo,
     .arity = 4,
     .flags = kOwn,
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Tells the server the name or the version of the client's library.",
     .syntax = "attr{LIB-NAME libname | LIB-VER libver}",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
    {.name = "client|setname",
     .run = cmd_client_setname,
     .arity = 3,
     .flags = kOwn,
     .since = "2.6.9",
     .complexity = "O(1)",
     .summary = "Names the connection.",
     .syntax = "connection-name",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
    {.name = "client|tracking",
     .run = cmd_client_tracking,
     .arity = -3,
     .flags = kOwn | kSolo,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of prefixes",
     .summary = "Says whether the connection is told when keys that it has read change.",
     .syntax = "status{ON | OFF} [REDIRECT client-id:integer] [PREFIX... prefix] [BCAST] [OPTIN] "
               "[OPTOUT] [NOLOOP]"},
    {.name = "client|trackinginfo",
     .run = cmd_client_trackinginfo,
     .arity = 2,
     .flags = kOwn,
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Returns how the connection is tracked."},
    {.name = "client|unblock",
     .run = cmd_client_unblock,
     .arity = -3,
     .flags = kAdmin | kNoscript | kLoading | kStale | kKeepsModes,
     .since = "5.0.0",
     .complexity = "O(log N) where N is the number of connections",
     .summary = "Ends the blocking command of another connection.",
     .syntax = "client-id:integer [unblock-type{TIMEOUT | ERROR}]"},
    {.name = "client|unpause",
     .run = cmd_client_unpause,
     .arity = 2,
     .flags = kAdmin | kNoscript | kLoading | kStale | kKeepsModes,
     .route = Route::kAll,
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of paused connections",
     .summary = "Ends CLIENT PAUSE."},
};

constexpr CommandSpec kClientRows[] = {
    {.name = "client",
     .arity = -2,
     .since = "2.4.0",
     .summary = "A container for commands that look at connections.",
     .subcommands = kClientTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kClientCommands =
    command_rows<kClientRows, kConnectionGroup>();

}  // namespace cobnut
