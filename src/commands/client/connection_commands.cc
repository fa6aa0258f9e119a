// What a client says about its own connection: who it is, which protocol and database it uses, and
// when it leaves.
#include "base/numbers.h"
#include "base/text.h"
#include "base/version.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "commands/client/client_support.h"
#include "commands/client/node_auth.h"
#include "commands/families.h"
#include "commands/module_types.h"
#include "commands/values.h"
#include "executor/multi.h"
#include "server_state/cluster_errors.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// -- small ones

void cmd_ping(Context& cx, Args args) {
  if (args.size() > 2) return reply_wrong_arity(cx);
  if (cx.session->subscribed() && cx.client.resp == 2 &&
      !cx.client.in_script) {  // as a message, since one may be expected
    cx.reply.array(2);
    cx.reply.bulk("pong");
    return cx.reply.bulk(args.size() == 2 ? args[1] : Bytes());
  }
  args.size() == 2 ? cx.reply.bulk(args[1]) : cx.reply.simple("PONG");
}

void cmd_echo(Context& cx, Args args) { cx.reply.bulk(args[1]); }

void cmd_select(Context& cx, Args args) {
  if (cx.server.cluster.shows_slots() && parse_int(args[1]).value_or(0) != 0)
    return cx.reply.error(err::kSelectInCluster);
  const std::optional<int> db = database_argument(cx, args[1]);
  if (!db) return;
  cx.session->select(*db);
  cx.reply.ok();
}

void cmd_asking(Context& cx, Args) {
  if (!cx.server.cluster.shows_slots()) return cx.reply.error(err::kClusterDisabled);
  cx.session->set_asking(true);
  cx.reply.ok();
}

template <bool kReadsReplica>
void cmd_read_mode(Context& cx, Args) {
  cx.session->set_reads_replica(kReadsReplica);
  cx.reply.ok();
}

void cmd_quit(Context& cx, Args) {
  cx.session->close_after_reply();
  cx.reply.ok();
}

// -- authentication

// False: the error is replied, and the client stays what it was.
bool authenticate(Context& cx, Bytes command, Bytes user, Bytes password) {
  if (cx.server.users.log_in(*cx.session, user, password, command)) return true;
  return failed(cx, err::kWrongPass);
}

void cmd_auth(Context& cx, Args args) {
  if (args.size() > 3) return authenticate_node(cx, args);
  const bool names_user = args.size() == 3;
  if (!names_user && !cx.server.users.default_needs_password())
    return cx.reply.error(err::kNoPassword);
  if (authenticate(cx, args[0], names_user ? args[1] : acl::kDefaultUser, args[args.size() - 1]))
    cx.reply.ok();
}

// -- HELLO and RESET

void set_protocol(Context& cx, int resp) {
  cx.session->client.resp = resp;
  cx.session->info().resp.store(resp, std::memory_order_relaxed);
  cx.reply.set_resp(resp);
}

struct HelloOptions {
  std::optional<Bytes> user, password, name;
};

// The arguments after the protocol. Nothing takes effect before all of them are right: a client
// whose HELLO failed must not be let in by it. Nothing: an error is replied.
std::optional<HelloOptions> parse_hello_options(Context& cx, Args args) {
  HelloOptions options;
  for (size_t i = 2; i < args.size(); i++) {
    const size_t more = args.size() - 1 - i;
    if (equal_ignore_case(args[i], "auth") && more >= 2) {
      options.user = args[++i];
      options.password = args[++i];
    } else if (equal_ignore_case(args[i], "setname") && more >= 1) {
      options.name = args[++i];
      if (!client_name_valid(cx, *options.name)) return std::nullopt;
    } else {
      cx.reply.error_format(err::kHelloOption, shown_size(args[i]), args[i].data());
      return std::nullopt;
    }
  }
  return options;
}

void cmd_hello(Context& cx, Args args) {
  std::optional<int64_t> resp;
  if (args.size() >= 2) {
    resp = integer_argument(cx, args[1], err::kProtocolNotInteger);
    if (!resp) return;
    if (*resp != 2 && *resp != 3) return cx.reply.error(err::kNoProto);
  }
  const std::optional<HelloOptions> options = parse_hello_options(cx, args);
  if (!options) return;
  if (options->user && !authenticate(cx, args[0], *options->user, *options->password)) return;
  if (!cx.session->client.authenticated) return cx.reply.error(err::kHelloNoAuth);
  if (options->name) cx.server.clients.set_name(cx.session->info(), std::string(*options->name));
  if (resp) set_protocol(cx, static_cast<int>(*resp));

  const std::string& zone = cx.server.options.current().availability_zone;
  cx.reply.map(zone.empty() ? 7 : 8);
  reply_pair(cx.reply, "server", "redis");  // clients look at it
  reply_pair(cx.reply, "version", redis_version());
  reply_pair(cx.reply, "proto", cx.session->client.resp);
  reply_pair(cx.reply, "id", cx.session->client.id);
  reply_pair(cx.reply, "mode", cx.server.cluster.shows_slots() ? "cluster" : "standalone");
  reply_pair(cx.reply, "role", cx.server.replication.is_replica.load() ? "replica" : "master");
  cx.reply.bulk("modules");
  reply_modules(cx.reply);
  if (!zone.empty()) reply_pair(cx.reply, "availability_zone", zone);
}

bool hello_arg_secret(Args args, size_t arg_index) {
  if (arg_index < 2) return false;
  const auto is = [&](size_t i, Bytes option) { return equal_ignore_case(args[i], option); };
  const bool is_known =
      is(arg_index, "auth") || is(arg_index, "setname") || is(arg_index - 1, "setname");
  return !is_known || is(arg_index - 1, "auth") || is(arg_index - 2, "auth");
}

// Ends every mode of the connection. CLIENT SETINFO and CLIENT CAPA stay, as on Valkey, because
// they describe the client's library.
void cmd_reset(Context& cx, Args) {
  Session& session = *cx.session;
  stop_monitoring(cx.server, session);
  discard_transaction(session, cx.server);
  cx.server.channels.forget(session);
  cx.server.tracking.stop(session);
  session.select(0);
  set_protocol(cx, 2);
  cx.server.users.begin_as_default(session, cx.server.users.default_is_open());
  session.set_no_touch(false);
  session.set_imports(false);
  session.set_reads_replica(false);
  if (session.replies() != Session::ReplyMode::kSkip) session.set_replies(Session::ReplyMode::kOn);
  session.info().no_evict.store(false, std::memory_order_relaxed);
  cx.server.clients.set_name(session.info(), {});
  cx.reply.simple("RESET");
}

constexpr uint64_t kGreeting = kNoscript | kLoading | kStale | kFast | kNoAuth | kAllowBusy;
// They change what may run or is queued after them, which is looked at when a batch is gathered.
constexpr uint64_t kChangingModes = kGreeting | kSolo;

constexpr CommandSpec kConnectionRows[] = {
    {.name = "asking",
     .run = cmd_asking,
     .arity = 1,
     .flags = kFast | kKeepsModes,
     .group = "cluster",
     .since = "3.0.0",
     .complexity = "O(1)",
     .summary = "Lets the next command use a slot that this node is importing."},
    {.name = "auth",
     .run = cmd_auth,
     .arity = -2,
     .flags = kGreeting,
     .since = "1.0.0",
     .complexity = "O(N) where N is the length of the password",
     .summary = "Tells the server who the client is.",
     .syntax = "[username@6.0.0] password",
     .history = "6.0.0 A user name before the password.\n",
     .secret = [](Args, size_t) { return true; }},
    {.name = "echo",
     .run = cmd_echo,
     .arity = 2,
     .flags = kLoading | kStale | kFast,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Returns its argument.",
     .syntax = "message"},
    {.name = "hello",
     .run = cmd_hello,
     .arity = -1,
     .flags = kChangingModes,
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Chooses the protocol's version, and tells what the server is.",
     .syntax = "[arguments{protover:integer [AUTH auth{username password}] [SETNAME clientname]}]",
     .history = "6.2.0 Without arguments it only reports.\n",
     .secret = hello_arg_secret},
    {.name = "ping",
     .run = cmd_ping,
     .arity = -1,
     .flags = kFast | kWhileSubscribed,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Returns PONG, or its argument.",
     .syntax = "[message]",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    {.name = "quit",
     .run = cmd_quit,
     .arity = -1,
     .flags = kGreeting | kInMulti | kWhileSubscribed,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Closes the connection.",
     .deprecated_since = "7.2.0",
     .replaced_by = "just closing the connection"},
    {.name = "readonly",
     .run = cmd_read_mode<true>,
     .arity = 1,
     .flags = kLoading | kStale | kFast | kSolo,
     .group = "cluster",
     .since = "3.0.0",
     .complexity = "O(1)",
     .summary = "Lets a replica answer the client's reads instead of redirecting them."},
    {.name = "readwrite",
     .run = cmd_read_mode<false>,
     .arity = 1,
     .flags = kLoading | kStale | kFast | kSolo,
     .group = "cluster",
     .since = "3.0.0",
     .complexity = "O(1)",
     .summary = "Ends READONLY."},
    {.name = "reset",
     .run = cmd_reset,
     .arity = 1,
     .flags = kChangingModes | kInMulti | kWhileSubscribed,
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Puts the connection back to how it began."},
    {.name = "select",
     .run = cmd_select,
     .arity = 2,
     .flags = kLoading | kStale | kFast | kSelects,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Chooses the connection's database.",
     .syntax = "index"},
};

}  // namespace

constinit const std::span<const CommandSpec> kConnectionCommands =
    command_rows<kConnectionRows, kConnectionGroup>();

}  // namespace cobnut
