#include "cluster/key_migration/split_slots.h"

#include <algorithm>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "executor/locks/shard_guard.h"
#include "peer/blocking_link.h"
#include "server_state/cluster.h"
#include "server_state/store.h"

namespace cobnut {
namespace {

constexpr int64_t kLookTimeoutMsMin = 2000;  // Otherwise a look waits for cluster-node-timeout.
// The time between two looks is a tenth of the split's age, within these limits.
constexpr int64_t kLookEveryMsMin = 5, kLookEveryMsMax = 1000;
constexpr uint64_t kListedKeysMax = 10'000;  // Only a server with stores needs more than one name.

Result<ParsedReply> ask_peer(BlockingLink& link, const std::vector<Bytes>& argv) {
  constexpr ReplyLimits kLimits = {
      .bulk_bytes_max = 1 << 20, .elements_max = kListedKeysMax, .depth_max = 1};
  link.add(argv);
  std::optional<ParsedReply> reply = link.flush() ? link.read_reply(kLimits) : std::nullopt;
  if (!reply) return Error{"it does not answer"};
  if (reply->is(ParsedReply::Kind::kError))
    return Error{"it has replied " + printable(reply->text)};
  return std::move(*reply);
}

}  // namespace

bool SplitSlots::note(const admin_request::SetSlot& request) {
  using How = admin_request::SetSlot::How;
  const std::shared_ptr<const ClusterView> view = server_.cluster.cluster->view();
  const MutexLock lock(mutex_);
  const auto known = splits_.find(request.slot);
  if (known != splits_.end()) {
    known->second.serial = ++last_serial_;
    known->second.due_ms = 0;
    if (request.how == How::kNode && request.id == view->myself().id) known->second.peer.clear();
  }
  const auto open = std::ranges::find(view->open_slots, request.slot, &OpenSlot::slot);
  if (request.how != How::kStable || open == view->open_slots.end()) return known != splits_.end();
  const Options& options = server_.options.current();
  const int64_t timeout_ms =
      std::clamp<int64_t>(options.cluster_node_timeout, kLookTimeoutMsMin, INT32_MAX);
  splits_[request.slot] = {.serial = ++last_serial_,
                           .peer = view->nodes[open->node].id,
                           .to = {.from = options.bind_source_addr, .timeout_ms = timeout_ms},
                           .login = login_at_nodes(options),
                           .began_ms = monotonic_clock_ms()};
  server_.cluster.slots.set_split(request.slot, true);
  return true;
}

int64_t SplitSlots::due_ms() {
  const MutexLock lock(mutex_);
  int64_t first_ms = INT64_MAX;
  for (const auto& [slot, split] : splits_) first_ms = std::min(first_ms, split.due_ms);
  return first_ms;
}

// If the first look fails, the operator closes the slot to go on without that node.
void SplitSlots::look() {
  MutexLock lock(mutex_);
  const auto [slot, split] =
      *std::ranges::min_element(splits_, {}, [](const auto& each) { return each.second.due_ms; });
  lock.unlock();
  Result<bool> has_keys = peer_has_keys(slot, split);
  if (!has_keys.ok() && !split.has_found_keys) {
    log::warning("cluster", "slot {} is closed, although node {} may have keys of it: {}", slot,
                 split.peer, has_keys.error());
  }
  if (has_keys.ok() ? !*has_keys : !split.has_found_keys) return end(slot, split.serial);
  lock.lock();
  Split& now = splits_.at(slot);  // Only end() erases one, and this thread waits for that.
  if (now.serial != split.serial) return;
  const int64_t now_ms = monotonic_clock_ms();
  now.has_found_keys = true;
  now.due_ms =
      now_ms + std::clamp((now_ms - split.began_ms) / 10, kLookEveryMsMin, kLookEveryMsMax);
}

bool SplitSlots::is_open(uint16_t slot) const {
  const std::shared_ptr<const ClusterView> view = server_.cluster.cluster->view();
  return std::ranges::contains(view->open_slots, slot, &OpenSlot::slot);
}

// A former target with keys may yet be given the slot. The keys of a map that only loads do not
// count, since this node can load them too.
Result<bool> SplitSlots::peer_has_keys(uint16_t slot, Split split) {
  const size_t shard = server_.shards.index_of_slot(slot);
  bool matters = false;
  with_shard(server_, shard, [&] {
    matters = !server_.replication.is_replica.load() && !is_open(slot) &&
              (is_owned(server_.cluster.slots.state(slot)) ||
               server_.shards[shard]->keyspace.reader(0).keys_in_slot(slot) > 0);
  });
  const std::shared_ptr<const ClusterView> view = server_.cluster.cluster->view();
  const NodeView* const peer = view->find(split.peer);
  // A replica of this node would list this node's own keys.
  if (!matters || peer == nullptr || peer->master_id == view->myself().id) return false;
  if (peer->has(node_flag::kSuspected | node_flag::kFailed | node_flag::kNoAddress))
    return Error{"it is unreachable"};
  split.to.host = peer->ip;
  split.to.tls = server_.tls.get().cluster;
  split.to.port = peer->port_for(split.to.tls != nullptr);
  BlockingLink link(gives_up_);
  if (link.open(split.to) != BlockingLink::Opening::kDone) return Error{"it is unreachable"};
  if (const std::vector<std::string>& auth = split.login.request(); !auth.empty())
    RETURN_IF_ERROR(ask_peer(link, {auth.begin(), auth.end()}));
  const uint64_t count = server_.write_guards.has(WriteGuard::kStores) ? kListedKeysMax : 1;
  Result<ParsedReply> names =
      ask_peer(link, {"CLUSTER", "GETKEYSINSLOT", std::to_string(slot), std::to_string(count)});
  RETURN_IF_ERROR(names);
  bool has_keys = false;
  with_shard(server_, shard, [&] {
    has_keys = std::ranges::any_of(names->elements, [&](const ParsedReply& name) {
      const Store* const store = server_.maps.store_of_key(0, name.text);
      return store == nullptr || store->writes() || !store->source.loads();
    });
  });
  return has_keys;
}

void SplitSlots::end(uint16_t slot, uint64_t serial) {
  post_with_all_shards(server_, [&](Effects* effects) {
    MutexLock lock(mutex_);
    if (splits_.at(slot).serial != serial) return;
    splits_.erase(slot);
    lock.unlock();
    server_.cluster.slots.set_split(slot, false);
    if (server_.cluster.slots.state(slot) != SlotState::kMigrating || is_open(slot)) return;
    const SlotChange change{slot, SlotState::kServed};
    change_slots(server_, {&change, 1}, effects);
  }).wait();
}

void amend_split_slots(const Server& server, std::span<SlotChange> changes) {
  for (SlotChange& change : changes) {
    if (change.state == SlotState::kServed && server.cluster.slots.is_split(change.slot))
      change.state = SlotState::kMigrating;
  }
}

}  // namespace cobnut
