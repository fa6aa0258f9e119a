#include "commands/cluster/admin_commands.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "cluster/key_migration/key_migrator.h"
#include "command_api/arguments.h"
#include "commands/cluster/slot_commands.h"
#include "config/option_checks.h"
#include "executor/deferred/deferred_reply.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"
#include "server_state/failover_group.h"

namespace cobnut {
namespace {

void reply_answer(Reply& reply, const Cluster::Answer& answer) {
  answer.is_error ? reply.error(answer.text) : reply.simple(answer.text);
}

// The reply to such an order waits for the backups, so that a successor knows what the operator
// was told.
bool changes_slot_record(const AdminRequest& request) {
  return std::holds_alternative<admin_request::SetSlot>(request) ||
         std::holds_alternative<admin_request::AddSlots>(request) ||
         std::holds_alternative<admin_request::DeleteSlots>(request);
}

}  // namespace

// `redis-cli --cluster fix` sends these commands inside MULTI, where a reply cannot be deferred.
void submit_to_bus(Context& cx, Args args, AdminRequest request) {
  Cluster& cluster = *cx.server.cluster.cluster;
  if (FailoverGroup* const group = cx.server.cluster.group) group->note_requester(cx.client.id);
  if (cx.client.never_waits) {
    const ShardSet* const held = cx.keys.held();
    if (held == nullptr || !held->has_all()) return cx.reply.error(err::kAdminNeedsAllKeys);
    return reply_answer(cx.reply, cluster.carry_out(std::move(request), cx.keys.effects()));
  }
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  const bool is_recorded = changes_slot_record(request) && cx.server.backups.gates_replies.load();
  const auto* const set = std::get_if<admin_request::SetSlot>(&request);
  const std::optional<uint16_t> slot = set != nullptr ? std::optional(set->slot) : std::nullopt;
  cluster.submit(std::move(request),
                 [=, &state = cx.server.cluster](const Cluster::Answer& answer) {
                   const auto post_reply = [=] {
                     deferred->post([=](Reply& reply) {
                       if (is_recorded && !answer.is_error)
                         need_all_changes(deferred->session(), deferred->home().server);
                       reply_answer(reply, answer);
                     });
                   };
                   // If no other node has keys of the slot, it is fully served before the reply.
                   if (slot && state.slots.is_split(*slot))
                     return state.migrator->after_looks(post_reply);
                   post_reply();
                 });
}

namespace {

std::optional<uint16_t> slot_argument(Context& cx, Bytes arg) {
  if (const std::optional<uint32_t> slot = parse_slot(arg)) return static_cast<uint16_t>(*slot);
  return nothing(cx, err::kSlotOutOfRange);
}

// A range is one argument or two.
template <typename Request>
void give_ranges(Context& cx, Args args, size_t args_each) {
  if (args.size() % args_each != 0) return reply_wrong_arity(cx);
  Request request;
  for (size_t i = 2; i < args.size(); i += args_each) {
    const std::optional<uint16_t> first = slot_argument(cx, args[i]);
    if (!first) return;
    const std::optional<uint16_t> last = slot_argument(cx, args[i + args_each - 1]);
    if (!last) return;
    if (*first > *last) return cx.reply.error_format(err::kSlotRangeBackwards, *first, *last);
    request.ranges.push_back({*first, *last});
  }
  submit_to_bus(cx, args, std::move(request));
}

std::optional<int64_t> port_argument(Context& cx, Bytes arg, const char* which) {
  const std::optional<int64_t> port = parse_int(arg);
  if (!port) cx.reply.error_format(err::kInvalidNodePort, which, shown_size(arg), arg.data());
  return port;
}

}  // namespace

// ---- slots

void cmd_cluster_addslots(Context& cx, Args args) {
  give_ranges<admin_request::AddSlots>(cx, args, 1);
}

void cmd_cluster_addslotsrange(Context& cx, Args args) {
  give_ranges<admin_request::AddSlots>(cx, args, 2);
}

void cmd_cluster_delslots(Context& cx, Args args) {
  give_ranges<admin_request::DeleteSlots>(cx, args, 1);
}

void cmd_cluster_delslotsrange(Context& cx, Args args) {
  give_ranges<admin_request::DeleteSlots>(cx, args, 2);
}

void cmd_cluster_flushslots(Context& cx, Args args) {
  submit_to_bus(cx, args, admin_request::FlushSlots{});
}

void cmd_cluster_setslot(Context& cx, Args args) {
  using How = admin_request::SetSlot::How;
  constexpr std::pair<Bytes, How> kActions[] = {{"migrating", How::kMigrating},
                                                {"importing", How::kImporting},
                                                {"stable", How::kStable},
                                                {"node", How::kNode}};
  const std::optional<uint16_t> slot = slot_argument(cx, args[2]);
  if (!slot) return;
  // Valkey's TIMEOUT limits the wait for replicas, and there is no such wait here.
  const bool has_timeout = args.size() > 5 && equal_ignore_case(args[args.size() - 2], "timeout");
  if (has_timeout && !timeout_argument(cx, args[args.size() - 1])) return;
  const size_t argc = args.size() - (has_timeout ? 2 : 0);
  for (const auto& [name, how] : kActions) {
    const bool names_node = how != How::kStable;
    if (!equal_ignore_case(args[3], name) || argc != (names_node ? 5 : 4)) continue;
    const Bytes id = names_node ? args[4] : Bytes();
    return submit_to_bus(cx, args,
                         admin_request::SetSlot{.slot = *slot, .how = how, .id = std::string(id)});
  }
  cx.reply.error(err::kSetslotAction);
}

// ---- nodes

void cmd_cluster_meet(Context& cx, Args args) {
  if (args.size() > 5) return reply_subcommand_syntax(cx, args);
  const std::optional<int64_t> port = port_argument(cx, args[3], "base");
  if (!port) return;
  const std::optional<int64_t> bus_port =
      args.size() == 5 ? port_argument(cx, args[4], "bus")
                       : std::min<int64_t>(*port, UINT16_MAX) + kBusPortOffset;
  if (bus_port)
    submit_to_bus(cx, args, admin_request::Meet{std::string(args[2]), *port, *bus_port});
}

void cmd_cluster_forget(Context& cx, Args args) {
  submit_to_bus(cx, args, admin_request::Forget{std::string(args[2])});
}

void cmd_cluster_replicate(Context& cx, Args args) {
  if (args.size() == 3)
    return submit_to_bus(cx, args, admin_request::Replicate{.id = std::string(args[2])});
  if (args.size() == 4 && equal_ignore_case(args[2], "no") && equal_ignore_case(args[3], "one"))
    return submit_to_bus(cx, args, admin_request::Detach{});
  reply_subcommand_syntax(cx, args);
}

void cmd_cluster_failover(Context& cx, Args args) {
  using admin_request::Failover;
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  if (args.size() == 2 && cx.server.replication.refuses_promotion())
    return cx.reply.error(err::kDiverged);
  if (args.size() == 2) return submit_to_bus(cx, args, Failover{Failover::How::kAgreed});
  if (equal_ignore_case(args[2], "force"))
    return submit_to_bus(cx, args, Failover{Failover::How::kForce});
  if (equal_ignore_case(args[2], "takeover"))
    return submit_to_bus(cx, args, Failover{Failover::How::kTakeover});
  cx.reply.error(err::kSyntax);
}

void cmd_cluster_leave(Context& cx, Args args) {
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  if (args.size() == 3 && !equal_ignore_case(args[2], "cancel"))
    return cx.reply.error(err::kSyntax);
  submit_to_bus(cx, args, admin_request::Leave{.is_called_off = args.size() == 3});
}

void cmd_cluster_reset(Context& cx, Args args) {
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  const Bytes how = args.size() == 3 ? args[2] : "soft";
  const bool is_hard = equal_ignore_case(how, "hard");
  if (!is_hard && !equal_ignore_case(how, "soft")) return cx.reply.error(err::kSyntax);
  submit_to_bus(cx, args, admin_request::Reset{.is_hard = is_hard});
}

// ---- epochs and nodes.conf

void cmd_cluster_bumpepoch(Context& cx, Args args) {
  submit_to_bus(cx, args, admin_request::BumpEpoch{});
}

void cmd_cluster_set_config_epoch(Context& cx, Args args) {
  const std::optional<int64_t> epoch = integer_argument(cx, args[2]);
  if (epoch) submit_to_bus(cx, args, admin_request::SetConfigEpoch{*epoch});
}

void cmd_cluster_saveconfig(Context& cx, Args args) {
  submit_to_bus(cx, args, admin_request::SaveConfig{});
}

}  // namespace cobnut
