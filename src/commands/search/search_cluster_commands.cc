// The command by which the nodes of a cluster search each other. Its user needs all keys, since
// only the node that a client has asked checks that client's permissions.
#include "base/errors.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/search/search_support.h"
#include "search_service/cluster/mirrors.h"
#include "search_service/cluster/own_answer.h"
#include "server_state/cluster_errors.h"

namespace cobnut {
namespace {

void answer_node(search_service::SearchTask& task, Args args, Reply& reply) {
  if (!task.server.cluster.shows_slots()) return task.fail(std::string(err::kClusterDisabled));
  const bool may_write = (task.request().spec->flags & kWrite) != 0;
  if (!task.require({.prefixes = {""}}, may_write ? acl::kReadsAndWrites : acl::kReads)) return;
  const bool is_profiled = args.size() == 4 && equal_ignore_case(args[3], "profile");
  if (args.size() > 3 && !is_profiled) return task.fail(std::string(err::kSyntax));
  const search_service::NodeRequest request = search_service::decode_request(args[2], task);
  if (request.writes() && !may_write) task.fail("ERR this message needs FT._NODE WRITE");
  if (!task.ok()) return;
  task.set_timeout(request.timeout_ms);
  if (request.is_query()) follow_syncs(task, request);
  const std::string answer = is_profiled ? encode(profiled_answer(task, request), task)
                                         : encode(own_answer(task, request), task);
  if (task.ok()) reply.bulk(answer);
}

constexpr Bytes kFtNodeHelp[] = {"(READ|WRITE) <message>",
                                 "    Only the nodes of a cluster send these."};

constexpr uint64_t kBetweenNodes = kAdmin | kNoscript | kNoMulti | kSystem;

constexpr CommandSpec kSearchNodeRows[] = {
    help_row<kFtNodeHelp>("ft._node|help", "Explains the subcommands of FT._NODE."),
    {.name = "ft._node|read",
     .run = as_task<answer_node>,
     .arity = -3,
     .flags = kReadsIndex | kBetweenNodes,
     .complexity = "O(N) where N is the number of matches",
     .summary = "Returns this master's part of a query, or its definitions.",
     .syntax = "message [PROFILE]"},
    {.name = "ft._node|write",
     .run = as_task<answer_node>,
     .arity = 3,
     .flags = kChangesIndex | kBetweenNodes,
     .complexity = "O(N) where N is the number of keys, if documents are deleted",
     .summary = "Takes definitions from another node, or deletes documents for it.",
     .syntax = "message"},
};

constexpr CommandSpec kSearchClusterRows[] = {
    {.name = "ft._node",
     .arity = -2,
     .flags = kSystem,
     .acl = "@search",
     .summary = "A container for the searches between the nodes of a cluster.",
     .subcommands = kSearchNodeRows},
};

}  // namespace

constinit const std::span<const CommandSpec> kSearchClusterCommands =
    command_rows<kSearchClusterRows, kSearchGroup>();

}  // namespace cobnut
