#include "cluster/backups/campaign.h"

#include <tuple>

#include "base/assert.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/peer_links.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kAskAgainMs = 200;
constexpr int64_t kOvertakenMs = 20, kVotesMs = 100;
constexpr int64_t kBackOffMax = 8;  // The pauses stop growing after this many attempts.
constexpr int64_t kPauseTurnsMax = 8;
constexpr int64_t kRelayDelayMs = 50;  // By then the other copies have told their last offsets.

// Returns the pause that follows the given number of attempts. `first_ms` follows the first one.
int64_t grown_pause_ms(const BusContext& bus, int64_t first_ms, int64_t attempts) {
  if (!bus.rules.backs_off_exponentially) return attempts * first_ms;
  return std::min(first_ms << std::max<int64_t>(attempts - 1, 0),
                  kPauseTurnsMax * turn_ms(bus) + first_ms);
}

// A campaign makes copies stop following their master. So in a failover group it begins only when
// it could get its votes, like after the pre-vote of Raft.
bool most_miss_master(const BusContext& bus) {
  const Node& myself = bus.myself();
  if (!bus.rules.needs_pre_vote || !bus.settings.keeps(Safeguard::kPreVote)) return true;
  const bool misses = has_missed(bus, *myself.master);
  return misses && is_majority(bus, [&](const Node& member) {
           const BackupMessage* const status = fresh_status(bus, member.id);
           return &member == &myself || (status != nullptr && !status->is_heard);
         });
}

// Returns true if this replica of a failover group may not lead, but has writes that all who may
// lead lack. They cannot win against it, so it must win and hand over.
bool must_relay(const BusContext& bus) {
  if (!bus.rules.members_vote || !bus.settings.keeps(Safeguard::kRelay)) return false;
  const DataVersion own = own_data_version(bus);
  bool has_successor = false;
  for (const auto& [id, last] : bus.copy.statuses) {
    const BackupMessage* const status = fresh_status(bus, id);
    if (status == nullptr || id == bus.myself().head().id || !may_lead(bus, id)) continue;
    if (!own.is_newer_than(status->data_version)) return false;
    has_successor = true;
  }
  return has_successor;
}

// The failure of a master is remembered for a while after it has come back. A master without slots
// is replaced too, because its replica set may have taken some that the table does not show yet.
bool lacks_leader(const BusContext& bus) {
  const Node& myself = bus.myself();
  if (myself.is_master())
    return bus.copy.is_deposed() && !bus.copy.has_resigned && is_heard_by_most(bus) &&
           !doubts_own_log(bus);
  if (bus.settings.replica_no_failover && !must_relay(bus)) return false;
  if (has_master_resigned(bus)) return true;
  const BackupMessage* const status = fresh_status(bus, myself.master->id);
  if (status != nullptr && status->is_heard && !has_abdicated(bus, *myself.master))
    return status->role == BackupMessage::Role::kDeposed;
  return myself.master->is_failed() && most_miss_master(bus);
}

// Returns true if this master has paused for CLUSTER FAILOVER, and a living replica can win the
// epoch that both have promised. An election of the master would undo that win, however slowly it
// comes.
bool awaits_successor(const BusContext& bus, uint64_t own_attempt) {
  const uint64_t promised = bus.copy.promise.epoch();
  if (!bus.paused_offset || promised == own_attempt || promised <= bus.copy.term) return false;
  return std::ranges::any_of(bus.copy.statuses, [&](const auto& entry) {
    const BackupMessage* const status = fresh_status(bus, entry.first);
    return status != nullptr && status->promise >= promised &&
           !own_data_version(bus).is_newer_than(status->data_version);
  });
}

// A node that has joined while this one was away tells its replica set only with its first answer.
bool may_be_in_own_replica_set(const BusContext& bus, const Node& node) {
  const Node& head = node.head();
  return is_in_own_replica_set(bus, node) ||
         (head.added_ms > bus.myself().added_ms && head.answered_ping_ms == kNever);
}

// Among copies with the same data, the one that is first by this order begins.
auto precedence(const BusContext& bus, const NodeId& id, const DataVersion& data_version,
                bool is_master) {
  const Roster* const roster = bus.copy.roster.get();
  const bool is_listed = roster != nullptr && contains(roster->copies(), id);
  const bool stands_back = bus.rules.members_vote && !is_master && !may_lead(bus, id);
  return std::tuple(stands_back, !data_version.is_whole, !is_master, !is_listed,
                    preference_of(bus, id), id);
}

// A master that shows a roster from before its own term has started from an old directory. It has
// lost what it acknowledged, whatever its nodes.conf says.
DataVersion credible_version(const BusContext& bus, const NodeId& copy, DataVersion shown) {
  const Roster* const roster = bus.copy.roster.get();
  if (bus.rules.members_vote && bus.settings.keeps(Safeguard::kOldDirectory) && roster != nullptr &&
      roster->master == copy && shown.roster.epoch < roster->version.epoch)
    shown.is_whole = false;
  return shown;
}

}  // namespace

void Campaign::advance(BusContext& bus, Election& election, Leader& leader, bool is_ordered) {
  const bool is_wanted = bus.can_save && (is_ordered || lacks_leader(bus));
  const bool has_ended = !is_wanted || bus.copy.promise.epoch() != epoch_ || bus.is_due(retry_ms_);
  if (stage_ != Stage::kWaits && has_ended) {
    stage_ = Stage::kWaits;
    retry_ms_ = kForever;
    election.drop_attempts();
  }
  if (!is_wanted) {
    // The election to which this node has yielded is over, and its winner may hand over at once.
    if (bus.rules.members_vote && bus.copy.gate.epoch == bus.copy.promise.epoch())
      backoff_until_ms_ = kNever;
    began_ms_ = kNever;
    return waits_for_.clear();
  }
  if (began_ms_ == kNever) {
    began_ms_ = bus.now_ms;
    jitter_ms_ = bus.random_below(turn_ms(bus) / 2);
    attempts_ = 0;
  }
  const int64_t patience_ms = bus.settings.failover_after_ms;
  const bool is_late = patience_ms > 0 && !is_ordered && bus.since(began_ms_) >= patience_ms;
  if (stage_ == Stage::kWaits) {
    if (bus.myself().is_master() && is_alone_with_nothing(bus)) return leader.begin_anew(bus);
    if (!(is_ordered ? bus.is_due(backoff_until_ms_) : is_our_turn(bus))) return;
    if (own_data_version(bus).is_empty() && !is_late) return;
    begin(bus);
    is_relay_ = !is_ordered && bus.settings.replica_no_failover;
  }
  if (stage_ == Stage::kStopsData && stands_still(bus)) {
    candidacy_.emplace(bus.myself().id, epoch_, own_data_version(bus));
    stage_ = Stage::kAsks;
  }
  if (stage_ != Stage::kAsks) return;
  if (!candidacy_->newer_copies().empty()) return back_off(bus);
  if (!own_data_version(bus).is_empty()) {
    const Roster roster = bus.copy.roster->without(forgotten_nodes(bus, *bus.copy.roster));
    ask(bus, roster);
    if (has_promises(bus, roster, is_ordered)) return finish(bus, election, leader);
  }
  gives_up_ = is_late && bus.since(asked_first_ms_) >= turn_ms(bus);
  if (gives_up_) finish(bus, election, leader);
}

// A master without data needs no election if no other node of its replica set has any. Its
// successor may be in the table as a master, or not at all. A first roster would outrank that of a
// successor.
bool Campaign::is_alone_with_nothing(const BusContext& bus) {
  if (!own_data_version(bus).is_empty()) return false;
  const bool minds_syncs = bus.settings.keeps(Safeguard::kLastCopy);
  waits_for_.clear();
  for (const auto& node : bus.members.others()) {
    if (!may_be_in_own_replica_set(bus, *node) || node->make == Node::Make::kOther) continue;
    const BackupMessage* const status = fresh_status(bus, node->id);
    // The report of a member comes with the newest lists that it knows.
    const bool is_unreported = !bus.rules.admits_by_gossip && peer_with(bus, node->id) == nullptr;
    if (status == nullptr || !status->data_version.is_empty() || (node->syncs && minds_syncs) ||
        is_unreported)
      waits_for_.push_back(node->id);
  }
  return waits_for_.empty() && !bus.myself().lacks_data &&
         bus.since(bus.unknown_owner_ms) > bus.timeout_ms();
}

// A copy never tries while a living copy has newer data, because it could not win.
bool Campaign::is_our_turn(BusContext& bus) {
  if (awaits_successor(bus, epoch_)) return false;
  const Node& myself = bus.myself();
  const Roster* const roster = bus.copy.roster.get();
  const DataVersion own = own_data_version(bus);
  const auto own_precedence = precedence(bus, myself.id, own, myself.is_master());
  NodeIds newer;
  int64_t rank = 0;
  for (const auto& [id, last] : bus.copy.statuses) {
    const BackupMessage* const status = fresh_status(bus, id);
    const bool is_master = last.message.role != BackupMessage::Role::kReplica;
    if (status == nullptr || (is_master && !status->is_heard)) continue;
    if (id == myself.head().id && has_master_resigned(bus)) continue;
    const DataVersion& theirs = status->data_version;
    if (theirs.is_newer_than(own)) {
      rank++;
      if (roster == nullptr || contains(roster->copies(), id)) newer.push_back(id);
    } else if (!own.is_newer_than(theirs)) {
      rank += precedence(bus, id, theirs, is_master) < own_precedence ? 1 : 0;
    }
  }
  if (!newer.empty() || (own.is_empty() && !myself.is_master()))
    waits_for_ = newer.empty() ? NodeIds{myself.master->id} : newer;
  const bool relays = !myself.is_master() && bus.settings.replica_no_failover;
  const int64_t first_ms = relays ? kRelayDelayMs : replica_set_delay_ms(bus);
  const int64_t delay_ms = rank == 0 ? first_ms : rank * turn_ms(bus) + jitter_ms_;
  return newer.empty() && bus.is_due(std::max(began_ms_ + delay_ms, backoff_until_ms_));
}

void Campaign::begin(BusContext& bus) {
  ASSERT(!bus.is_loading);  // A member that loads is only a voter and a witness.
  epoch_ = std::max(bus.current_epoch, bus.copy.promise.epoch()) + 1;
  give_promise(bus, epoch_);
  // A master is a candidate in place of voting, so that no replica wins the same epoch.
  if (bus.myself().is_master()) bus.last_vote_epoch = epoch_;
  bus.note("Starting an in-sync replica set election in epoch " + std::to_string(epoch_));
  stage_ = Stage::kStopsData;
  attempts_ = std::min(attempts_ + 1, kBackOffMax);
  asked_first_ms_ = bus.now_ms;
  asked_ms_ = kNever;
  is_outdated_ = gives_up_ = has_deposed_master_ = false;
}

// All Cobnut masters are asked as witnesses, since they vote only for whom they have allowed.
void Campaign::ask(BusContext& bus, const Roster& roster) {
  if (bus.since(asked_ms_) < kAskAgainMs) return;
  asked_ms_ = bus.now_ms;
  BackupMessage request = {.kind = BackupMessage::Kind::kAskCopy,
                           .replica_set = bus.copy.replica_set,
                           .epoch = epoch_,
                           .data_version = own_data_version(bus)};
  NodeIds copies = roster.copies();
  add_once(copies, bus.myself().head().id);
  for (const NodeId& copy : copies)
    if (candidacy_->answer_of(copy) == nullptr) send_backup_message(bus, copy, request);
  request.kind = BackupMessage::Kind::kAskWitness;
  NodeIds witnesses = roster.witnesses();
  for (const NodeId& voter : cobnut_voters(bus)) add_once(witnesses, voter);
  for (const NodeId& witness : witnesses)
    if (!contains(candidacy_->allowed_by(), witness)) send_backup_message(bus, witness, request);
}

bool Campaign::has_promises(const BusContext& bus, const Roster& roster, bool is_ordered) {
  const Node& master = bus.myself().head();
  const auto has_answered = [&](const NodeId& id) { return candidacy_->answer_of(id) != nullptr; };
  waits_for_.clear();
  for (const CopyList& list : roster.lists) {
    // A master needs no votes. Without witnesses, only a copy that every rival asks too keeps them
    // from winning the same epoch. Among one or two masters, they would need its vote.
    const bool is_unique =
        !bus.myself().is_master() || list.has_witnesses() || bus.slots.owners() <= 2 ||
        static_cast<size_t>(std::ranges::count_if(list.copies, has_answered)) > list.backups();
    for (const NodeId& copy : list.copies)
      if (!has_answered(copy) && !(is_unique && candidacy_->has_copies(list)))
        add_once(waits_for_, copy);
    for (const NodeId& witness : list.witnesses)
      if (!candidacy_->has_witnesses(list) && !contains(candidacy_->allowed_by(), witness))
        add_once(waits_for_, is_outdated_ ? master.id : witness);
  }
  // A master that lives must have stopped serving.
  has_deposed_master_ |= has_master_resigned(bus);
  if (!has_answered(master.id) && !has_deposed_master_ && (is_ordered || !master.is_failed()))
    add_once(waits_for_, master.id);
  return waits_for_.empty() && candidacy_->may_win(roster);
}

void Campaign::finish(BusContext& bus, Election& election, Leader& leader) {
  // The promises are for this epoch (rule 4), and none that is needed is missing (rule 7).
  ASSERT(stage_ == Stage::kAsks && candidacy_->epoch() == epoch_);
  ASSERT(gives_up_ || waits_for_.empty());
  Node& myself = bus.myself();
  if (!myself.is_master() && bus.current_epoch != epoch_) return retry_soon(bus, kOvertakenMs);
  if (gives_up_)
    bus.warn("This node stops waiting for " + joined(waits_for_) +
             ", because failover-after has elapsed. Acknowledged writes may be lost");
  waits_for_.clear();
  if (myself.is_master()) {
    bus.note("This master was re-elected in epoch " + std::to_string(epoch_));
    myself.config_epoch = std::max(myself.config_epoch, epoch_);
    bus.announces = true;
    stage_ = Stage::kWaits;
    retry_ms_ = kForever;
    return gives_up_ ? leader.begin_anew(bus) : leader.begin_term(bus, epoch_);
  }
  stage_ = Stage::kVotes;
  is_forced_ =
      gives_up_ || has_deposed_master_ || candidacy_->answer_of(myself.master->id) != nullptr;
  election.ask(bus, is_forced_);
  retry_ms_ = kForever;
  retry_soon(bus, std::max(kVotesMs, std::min(bus.timeout_ms() / 4, turn_ms(bus) / 2)));
}

void Campaign::take_reply(BusContext& bus, const NodeId& sender, const BackupMessage& message) {
  if (stage_ != Stage::kAsks || message.epoch != epoch_) return;
  bus.has_changed = true;
  if (message.is_granted && message.loads) {
    has_deposed_master_ |= sender == bus.myself().head().id;
  } else if (message.is_granted && message.kind == BackupMessage::Kind::kAnswer) {
    candidacy_->take_answer(sender, message.epoch,
                            credible_version(bus, sender, message.data_version));
  } else if (message.is_granted) {
    candidacy_->take_allowance(sender, message.epoch);
  } else if (message.data_version.roster > own_data_version(bus).roster) {
    is_outdated_ = true;
    bus.copy.is_outdated = bus.myself().is_master();
  } else {  // it has promised this epoch to another candidate, or a later one
    if (message.promise > bus.current_epoch) {
      bus.current_epoch = message.promise;
      bus.changed();  // The epoch is saved before a message shows it (I26).
    }
    retry_soon(bus, kOvertakenMs);
  }
}

void Campaign::back_off(BusContext& bus) {
  const bool grows = bus.rules.backs_off_exponentially && began_ms_ != kNever;
  backoff_until_ms_ =
      bus.now_ms + grown_pause_ms(bus, turn_ms(bus), grows ? std::max<int64_t>(attempts_, 1) : 1);
  if (stage_ != Stage::kWaits) retry_ms_ = bus.now_ms;
  bus.tick_at(bus.now_ms);
}

// Each attempt makes many nodes save their tables, so the pauses grow.
void Campaign::retry_soon(BusContext& bus, int64_t pause_ms) {
  if (retry_ms_ != kForever) return;
  pause_ms += 2 * step_ms(bus);
  retry_ms_ =
      bus.now_ms + grown_pause_ms(bus, pause_ms + bus.random_below(2 * pause_ms), attempts_);
  bus.tick_at(retry_ms_);
}

}  // namespace cobnut::cluster
