#include "cluster/moves/move_context.h"

#include <algorithm>

#include "base/clock.h"
#include "executor/held_shards.h"
#include "executor/migrator.h"
#include "executor/slot_control.h"

namespace cobnut::cluster {

MoveSettings::MoveSettings(const Options& options)
    : login(login_of_node(options)),
      from(options.bind_source_addr),
      silence_ms(std::clamp<int64_t>(options.repl_timeout, 2, INT32_MAX) * 1000),
      closed_ms(options.cluster_manual_failover_timeout),
      node_timeout_ms(std::min<int64_t>(options.cluster_node_timeout, INT32_MAX)) {}

void MoveContext::hold(const std::function<void(Effects*)>& job) const {
  run_with_all_shards(server, [&] {
    Effects effects;
    effects.begin(server.change_listeners, server.shards.all());
    job(effects.if_begun());
    effects.finish();
    for (Shard* shard : server.shards) shard->publish_all_memory();
  }).wait();
}

bool MoveContext::write(uint64_t role, const std::function<void(Effects*)>& job) const {
  const auto may = [&] { return leads(role) && !server.pause.stops(kWrite, monotonic_clock_ms()); };
  if (!may()) return false;
  bool runs = false;
  hold([&](Effects* effects) {
    runs = may();
    if (runs) job(effects);
  });
  return runs;
}

// A master that refuses replicas may lack keys. A move would make that the truth for its slots.
bool MoveContext::leads(uint64_t role) const {
  return !stops.load() && !server.replication.is_replica.load() && !cluster.refuses_replicas() &&
         server.replication.epoch.load() == role;
}

std::vector<MoveRecord> MoveContext::records() const {
  std::vector<MoveRecord> found;
  for (const auto& [name, value] : server.group_records.all()) {
    if (std::optional<MoveRecord> record = read_move_record(name, value))
      found.push_back(std::move(*record));
  }
  return found;
}

SlotSet MoveContext::in_state(const SlotSet& slots, SlotState state) const {
  return slots_where(slots,
                     [&](uint32_t slot) { return server.cluster.slots.state(slot) == state; });
}

uint64_t MoveContext::position() const { return server.replication.replication->position(); }

bool MoveContext::is_answered(uint64_t position) const {
  return server.backups.is_answered(position);
}

bool MoveContext::store(const MoveRecord& record, Effects* effects) const {
  return server.group_records.set(effects, std::string(MoveRecord::kPrefix) + record.name,
                                  value_of(record));
}

void MoveContext::erase(const MoveRecord& record, Effects* effects) const {
  server.group_records.set(effects, std::string(MoveRecord::kPrefix) + record.name, {});
}

void MoveContext::set_state(const SlotSet& slots, SlotState state, Effects* effects) const {
  std::vector<SlotChange> changes;
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (slots[slot]) changes.push_back({static_cast<uint16_t>(slot), state});
  }
  if (!changes.empty()) change_slots(server, changes, effects);
}

bool MoveContext::drop_keys(const SlotSet& slots, Effects* effects) const {
  constexpr int64_t kDropUs = 500;
  const int64_t until_us = monotonic_clock_us() + kDropUs;
  bool is_empty = true;
  for (size_t i = 0; i < server.shards.size(); i++) {
    const Keyspace& keyspace = server.shards[i]->keyspace;
    std::vector<uint16_t>& lost = server.cluster.lost[i];
    std::erase_if(lost, [&](uint16_t slot) { return slots[slot]; });
    for (uint32_t n = 0, slot = keyspace.first_slot(); n < keyspace.slot_count(); n++, slot++) {
      if (!slots[slot] || keyspace.keys_in_slot(0, slot) == 0) continue;
      lost.push_back(static_cast<uint16_t>(slot));
      is_empty = false;
    }
  }
  for (size_t i = 0; i < server.shards.size() && !is_empty; i++)
    drop_lost_keys(server, i, effects, until_us - monotonic_clock_us());
  return is_empty;
}

SlotSet owned_by(const ClusterView& view, const SlotSet& slots, Bytes id) {
  const NodeView* const node = view.find(id);
  return node == nullptr ? SlotSet() : slots & slots_in(node->slots);
}

const NodeView* peer_master(const ClusterView& view, const MoveRecord& record) {
  const NodeView* peer = view.find(record.peer);
  if (peer != nullptr && !peer->has(node_flag::kMaster)) peer = view.find(peer->master_id);
  if (peer != nullptr && !peer->has(node_flag::kFailed)) return peer;
  const std::string group = peer != nullptr ? group_of(*peer) : record.peer_group;
  for (const NodeView& node : view.nodes) {
    if (!node.has(node_flag::kMaster) || node.group_id != group) continue;
    if (peer == nullptr || !node.has(node_flag::kFailed)) peer = &node;
  }
  return peer;
}

std::string group_of(const NodeView& node) {
  return node.group_id.empty() ? node.id : node.group_id;
}

}  // namespace cobnut::cluster
