#include "cluster/backups/own_replica_set.h"

#include "base/assert.h"
#include "cluster/failover/ports.h"
#include "cluster/state/sending.h"

namespace cobnut::cluster {
namespace {

// Limits how many messages a node queues for itself. A dropped request is repeated later.
constexpr size_t kOwnMessagesMax = 64;
constexpr int64_t kWishMs = 2500;  // A request to leave the replica set expires unless repeated.

// Returns true if this replica is in the in-sync set. Its own membership record may be stale, so
// the result is false if the master reports a newer record.
bool is_in_roster(const BusContext& bus) {
  const Node& myself = bus.myself();
  const Roster* const roster = bus.copy.roster.get();
  const BackupMessage* const status = last_status(bus, myself.master->id);
  const auto names_me = [&](const CopyList& list) { return contains(list.copies, myself.id); };
  return roster != nullptr && status != nullptr && status->data_version.roster <= roster->version &&
         std::ranges::all_of(roster->lists, names_me);
}

}  // namespace

bool has_backup_option(const BusContext& bus) {
  return bus.copy.is_ruled || bus.settings.backup_count > 0;
}

std::shared_ptr<const Roster> own_roster_in_data(const BusContext& bus) {
  const std::shared_ptr<const Roster>& roster = bus.replication.copy.roster;
  const bool is_own = roster != nullptr && roster->replica_set == bus.myself().head().replica_set;
  return is_own ? roster : nullptr;
}

// Returns how recent this node's data are, for elections. A master that may have lost writes in a
// crash reports offset 0, because its offset is no longer comparable with its replicas'. An intact
// master has the newest data, so it reports UINT64_MAX if its offset is unknown.
DataVersion own_data_version(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  if (copy.roster == nullptr) return {};
  const std::optional<uint64_t> offset = bus.replication.copy.offset;
  const RosterVersion version = copy.roster->version;
  if (copy.roster->master == bus.myself().id)
    return DataVersion::of(copy.trust, version,
                           copy.trust == Trust::kAll ? offset.value_or(UINT64_MAX) : 0);
  if (offset) return DataVersion::of(copy.trust, version, *offset);
  return DataVersion::of(std::min(copy.trust, Trust::kBeginning), version, 0);
}

// Returns true if this restarted master stays out of the election, because its AOF may have been
// restored from an old backup. The master stays out for one node timeout, and only if enough
// replicas are caught up to elect a successor safely.
bool doubts_own_log(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  if (!bus.rules.members_vote || !bus.settings.keeps(Safeguard::kOldDirectory) || copy.term != 0 ||
      !copy.is_deposed() ||
      bus.since(std::max(copy.deposed_ms, copy.unheard_ms)) >= bus.timeout_ms() ||
      own_data_version(bus).offset != UINT64_MAX)
    return false;
  return std::ranges::all_of(copy.roster->lists, [&](const CopyList& list) {
    const auto is_behind = [&](const NodeId& id) {
      const BackupMessage* const status = fresh_status(bus, id);
      return status != nullptr && !status->data_version.is_whole;
    };
    const auto behind = static_cast<size_t>(std::ranges::count_if(list.copies, is_behind));
    return behind < list.backups();
  });
}

Fitness own_fitness(const BusContext& bus) {
  const Fitness fitness = bus.replication.fitness;
  if (!bus.rules.members_vote) return fitness;
  if (!bus.can_save) return Fitness::kCannotSave;
  if (is_impaired(fitness)) return fitness;
  if (bus.replication.save_would_fail) return Fitness::kCannotSave;
  return has_blocked_port(bus) ? Fitness::kBlockedPort : fitness;
}

bool stands_still(const BusContext& bus) {
  const CopyInfo& info = bus.replication.copy;
  const bool is_written = bus.copy.term == 0 || info.roster == nullptr ||
                          bus.copy.roster == nullptr ||
                          info.roster->version == bus.copy.roster->version;
  return info.is_still && info.gate >= bus.copy.needed_gate && is_written;
}

bool counts_as_copy(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  if (bus.myself().master == nullptr || bus.replication.link_down_ms == kForever ||
      bus.replication.syncs)
    return false;
  const bool has_backups = copy.is_ruled || (copy.roster != nullptr && copy.roster->has_backups());
  return !has_backups || (copy.trust == Trust::kAll && is_in_roster(bus));
}

bool give_promise(BusContext& bus, uint64_t epoch) {
  ASSERT(bus.can_save);  // The epoch must be saved before other nodes hear of it (I26).
  if (!bus.copy.promise.give(epoch)) return false;
  bus.copy.is_ruled = true;
  bus.current_epoch = std::max(bus.current_epoch, epoch);
  need_gate(bus);
  bus.changed();
  return true;
}

void depose(BusContext& bus, Bytes why) {
  if (bus.copy.is_deposed()) return;
  bus.note("This master must be elected again: " + std::string(why));
  bus.copy.deposed_ms = bus.now_ms;
  need_gate(bus);
}

uint64_t need_gate(BusContext& bus) {
  tick_fast(bus);
  return bus.copy.needed_gate = bus.copy.gate.number + 1;
}

void tick_fast(BusContext& bus) {
  bus.copy.fast_ticks_since_ms = bus.now_ms;
  bus.has_changed = true;
}

// Returns the time that an election allows for one save of nodes.conf. The measured time is capped,
// so that one stall of the disk cannot delay elections for long.
int64_t step_ms(const BusContext& bus) {
  return bus.rules.backs_off_exponentially ? std::min(bus.save_ms, bus.timeout_ms() / 4) : 0;
}

int64_t turn_ms(const BusContext& bus) {
  // An election saves nodes.conf five times in a row. Time for three more saves is a margin.
  constexpr int64_t kSteps = 8;
  return std::clamp<int64_t>(bus.timeout_ms(), 300, 1000) + kSteps * step_ms(bus);
}

// Asks the master to remove this replica from the in-sync set. Returns true once the master's
// status message agrees. A status that predates this replica's membership record does not count.
bool may_leave_replica_set(BusContext& bus, Safeguard safeguard) {
  CopyState& copy = bus.copy;
  const Node* const master = bus.myself().master;
  if (master == nullptr || !copy.is_ruled || !bus.settings.keeps(safeguard)) return true;
  copy.asked_out_ms = bus.now_ms;
  const BackupMessage* const status = fresh_status(bus, master->id);
  return status != nullptr && status->is_granted &&
         (copy.roster == nullptr || copy.roster->version <= status->data_version.roster);
}

bool wants_out(const BusContext& bus) {
  return !bus.myself().is_master() && bus.since(bus.copy.asked_out_ms) < kWishMs;
}

bool is_in_own_replica_set(const BusContext& bus, const Node& node) {
  return node.head().replica_set == bus.myself().head().replica_set;
}

bool is_left_behind(const BusContext& bus) {
  return bus.copy.is_outdated && std::ranges::none_of(bus.members.others(), [&](const auto& node) {
           return is_in_own_replica_set(bus, *node);
         });
}

const BackupMessage* last_status(const BusContext& bus, const NodeId& id) {
  const auto found = bus.copy.statuses.find(id);
  return found == bus.copy.statuses.end() ? nullptr : &found->second.message;
}

const BackupMessage* fresh_status(const BusContext& bus, const NodeId& id) {
  const auto found = bus.copy.statuses.find(id);
  const bool is_fresh =
      found != bus.copy.statuses.end() && bus.since(found->second.heard_ms) < bus.timeout_ms();
  return is_fresh ? &found->second.message : nullptr;
}

bool may_lead(const BusContext& bus, const NodeId& id) {
  const Node* const node = bus.members.find(id.bytes());
  return node != nullptr && !node->has(node_flag::kNoFailover);
}

// Returns a key that sorts the best successor first: healthy nodes, then the lowest
// replica-priority. Priority 0, or no recent status message, counts as the highest number.
std::pair<bool, uint32_t> preference_of(const BusContext& bus, const NodeId& id) {
  if (!bus.rules.members_vote) return {};
  if (id == bus.myself().id) return {is_impaired(own_fitness(bus)), bus.settings.failover.priority};
  const BackupMessage* const status = fresh_status(bus, id);
  if (status == nullptr || status->priority == 0) return {false, UINT32_MAX};
  return {is_impaired(status->fitness), status->priority};
}

// Returns true if another replica reports that the master elected in epoch `term` has resigned. A
// master with a bad link may have been able to tell only that replica.
bool is_resignation_passed_on(const BusContext& bus, uint64_t term) {
  return std::ranges::any_of(bus.copy.statuses, [&](const auto& entry) {
    return entry.second.message.resigned_term == term && fresh_status(bus, entry.first) != nullptr;
  });
}

// Returns true if status messages say that this replica's master has stepped down. They may be
// stale, but that only starts a needless election. If the master serves again, a quorum has newer
// data, and this replica loses.
bool has_master_resigned(const BusContext& bus) {
  const Node* const master = bus.myself().master;
  if (master == nullptr || bus.copy.roster == nullptr) return false;
  const uint64_t term = bus.copy.roster->version.epoch;
  const bool has_led_term = bus.copy.roster->master == master->id && master->config_epoch <= term;
  if (has_led_term && is_resignation_passed_on(bus, term)) return true;
  const BackupMessage* const status = fresh_status(bus, master->id);
  if (status == nullptr || !status->has_resigned) return false;
  // Ignore a resignation from before `term`. A restarted master reports epoch 0, so the epoch that
  // it has promised is compared instead. That does not apply if the master cannot save nodes.conf.
  // Such a master only reports a resignation while the fault lasts, and may still be re-elected.
  const bool shows_promise = status->epoch == 0 && status->fitness != Fitness::kCannotSave;
  return (shows_promise ? status->promise : status->epoch) >= term;
}

// Returns the nodes in `roster` that are permanently gone: those that CLUSTER FORGET has banned. If
// this node knows no other node, as after CLUSTER RESET, all other nodes count as gone. Otherwise
// an unknown node is not gone, because gossip may still introduce it.
NodeIds forgotten_nodes(const BusContext& bus, const Roster& roster) {
  if (!bus.rules.admits_by_gossip) return {};
  const bool is_alone = bus.members.others().empty();
  if (!is_alone && bus.members.bans().empty()) return {};
  NodeIds gone;
  for (const NodeIds& named : {roster.copies(), roster.witnesses()}) {
    for (const NodeId& id : named) {
      const bool is_known = bus.members.find(id.bytes()) != nullptr;
      if (!is_known && (is_alone || bus.members.is_banned(id.bytes()))) add_once(gone, id);
    }
  }
  return gone;
}

bool is_vouched_for(const BusContext& bus, int64_t since_ms) {
  const CopyState& copy = bus.copy;
  if (!copy.is_ruled || copy.roster == nullptr) return true;
  const auto vouches = [&](const NodeId& id) {
    const auto status = copy.statuses.find(id);
    return status != copy.statuses.end() && status->second.heard_ms >= since_ms &&
           status->second.message.promise <= copy.term;
  };
  const auto has_enough = [&](const CopyList& list) {
    return static_cast<size_t>(std::ranges::count_if(list.copies, vouches)) >= list.backups();
  };
  // During a membership change, enough members of each old in-sync set must also confirm this
  // master. Otherwise the members of an old set might have elected a successor.
  if (bus.rules.lease_is_per_term) return std::ranges::all_of(copy.roster->lists, has_enough);
  return has_enough(copy.roster->lists.back());
}

void send_backup_message(BusContext& bus, const NodeId& to, const BackupMessage& message) {
  if (to == bus.myself().id) {
    if (bus.copy.own_messages.size() < kOwnMessagesMax)
      bus.copy.own_messages.emplace_back(need_gate(bus), message);
    return;
  }
  const Node* const node = bus.members.find(to.bytes());
  if (node == nullptr || node->make != Node::Make::kCobnut) return;
  send(bus, *node, own_message(bus, MessageType::kModule, write_backup_message(message)));
}

}  // namespace cobnut::cluster
