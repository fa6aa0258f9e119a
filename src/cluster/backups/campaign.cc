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
// A replica that is configured never to fail over must still run for election if it has the newest
// data (see must_relay()). It first waits this long for the other nodes to report their offsets.
constexpr int64_t kRelayDelayMs = 50;

// Returns the pause after the given number of attempts. `first_ms` is the pause after the first.
int64_t grown_pause_ms(const BusContext& bus, int64_t first_ms, int64_t attempts) {
  if (!bus.rules.backs_off_exponentially) return attempts * first_ms;
  return std::min(first_ms << std::max<int64_t>(attempts - 1, 0),
                  kPauseTurnsMax * turn_ms(bus) + first_ms);
}

// Returns true if a majority has lost contact with the master. An election makes replicas stop
// following their master, so a failover group checks this first, like the pre-vote of Raft.
bool most_miss_master(const BusContext& bus) {
  const Node& myself = bus.myself();
  if (!bus.rules.needs_pre_vote || !bus.settings.keeps(Safeguard::kPreVote)) return true;
  const bool misses = has_missed(bus, *myself.master);
  return misses && is_majority(bus, [&](const Node& member) {
           const BackupMessage* const status = fresh_status(bus, member.id);
           return &member == &myself || (status != nullptr && !status->is_heard);
         });
}

// Returns true if this no-failover replica must run for election anyway, because its data are newer
// than those of every electable node. It wins, and then hands the master role to one of them.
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

// Returns true if this node should run for election, because no master serves its replica set. A
// recent status from the master overrides its FAIL flag, because the flag outlasts a recovery.
// Even a master without known slots is replaced, because this node's slot table may be out of date.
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

// Returns true if this master has paused for CLUSTER FAILOVER, and a live replica can still win
// that failover. The master must not run for re-election meanwhile, or it would unseat the winner.
bool awaits_successor(const BusContext& bus, uint64_t own_attempt) {
  const uint64_t promised = bus.copy.promise.epoch();
  if (!bus.paused_offset || promised == own_attempt || promised <= bus.copy.term) return false;
  return std::ranges::any_of(bus.copy.statuses, [&](const auto& entry) {
    const BackupMessage* const status = fresh_status(bus, entry.first);
    return status != nullptr && status->promise >= promised &&
           !own_data_version(bus).is_newer_than(status->data_version);
  });
}

// Returns true if `node` is or may be in this node's replica set. The set of a newly discovered
// node is unknown until that node first answers a ping.
bool may_be_in_own_replica_set(const BusContext& bus, const Node& node) {
  const Node& head = node.head();
  return is_in_own_replica_set(bus, node) ||
         (head.added_ms > bus.myself().added_ms && head.answered_ping_ms == kNever);
}

// Returns a sort key. Among nodes with the same data, the lowest key runs for election first.
auto precedence(const BusContext& bus, const NodeId& id, const DataVersion& data_version,
                bool is_master) {
  const Roster* const roster = bus.copy.roster.get();
  const bool is_listed = roster != nullptr && contains(roster->copies(), id);
  const bool stands_back = bus.rules.members_vote && !is_master && !may_lead(bus, id);
  return std::tuple(stands_back, !data_version.is_whole, !is_master, !is_listed,
                    preference_of(bus, id), id);
}

// Returns the data version `shown` that the node `copy` reports, corrected for one case. A master
// whose data predate its own election has restarted from an old data directory. It has lost
// acknowledged writes, so `is_whole` is cleared.
DataVersion credible_version(const BusContext& bus, const NodeId& copy, DataVersion shown) {
  const Roster* const roster = bus.copy.roster.get();
  if (bus.rules.members_vote && bus.settings.keeps(Safeguard::kOldDirectory) && roster != nullptr &&
      roster->master == copy && shown.roster.epoch < roster->version.epoch)
    shown.is_whole = false;
  return shown;
}

// Returns the other nodes of this replica set that have data or may have some. That includes
// masters, because one of them may have replaced this master.
NodeIds possible_data_holders(const BusContext& bus) {
  const bool minds_syncs = bus.settings.keeps(Safeguard::kLastCopy);
  NodeIds nodes;
  for (const auto& node : bus.members.others()) {
    if (!may_be_in_own_replica_set(bus, *node) || node->make == Node::Make::kOther) continue;
    const BackupMessage* const status = fresh_status(bus, node->id);
    // In a failover group, assume that a node has data until the node answers at its failover-peers
    // address. That answer also brings the newest list of the group's members.
    const bool is_unreported = !bus.rules.admits_by_gossip && peer_with(bus, node->id) == nullptr;
    if (status == nullptr || !status->data_version.is_empty() || (node->syncs && minds_syncs) ||
        is_unreported)
      nodes.push_back(node->id);
  }
  return nodes;
}

}  // namespace

void Campaign::advance(BusContext& bus, Election& election, Leader& leader, bool is_ordered) {
  const bool is_wanted = bus.can_save && (is_ordered || lacks_leader(bus));
  if (attempt_ &&
      (!is_wanted || bus.copy.promise.epoch() != epoch_ || bus.is_due(attempt_->deadline_ms)))
    abandon_attempt(election);
  if (is_wanted) {
    if (began_ms_ == kNever) begin_campaign(bus);
    if (stage_ == Stage::kWaits) await_turn(bus, leader, is_ordered);
    if (stage_ == Stage::kStopsData && stands_still(bus)) begin_asking(bus);
    if (stage_ == Stage::kAsks) collect_promises(bus, election, leader, is_ordered);
  } else {
    end_campaign(bus);
  }
  check_invariants();
}

void Campaign::take_reply(BusContext& bus, const NodeId& sender, const BackupMessage& message) {
  if (stage_ != Stage::kAsks || message.epoch != epoch_) return;
  bus.has_changed = true;
  if (message.is_granted && message.loads) {
    attempt_->has_deposed_master |= sender == bus.myself().head().id;
  } else if (message.is_granted && message.kind == BackupMessage::Kind::kAnswer) {
    attempt_->candidacy->take_answer(sender, message.epoch,
                                     credible_version(bus, sender, message.data_version));
  } else if (message.is_granted) {
    attempt_->candidacy->take_allowance(sender, message.epoch);
  } else if (message.data_version.roster > own_data_version(bus).roster) {
    attempt_->is_outdated = true;
    bus.copy.is_outdated = bus.myself().is_master();
  } else {  // Refused: the sender supports another candidate, in this epoch or a later one.
    if (message.promise > bus.current_epoch) {
      bus.current_epoch = message.promise;
      bus.changed();  // This saves the epoch in nodes.conf before any message shows it (I26).
    }
    retry_soon(bus, kOvertakenMs);
  }
  check_invariants();
}

void Campaign::back_off(BusContext& bus) {
  const bool grows = bus.rules.backs_off_exponentially && began_ms_ != kNever;
  backoff_until_ms_ =
      bus.now_ms + grown_pause_ms(bus, turn_ms(bus), grows ? std::max<int64_t>(attempts_, 1) : 1);
  if (attempt_) attempt_->deadline_ms = bus.now_ms;
  bus.tick_at(bus.now_ms);
  check_invariants();
}

// ---- the work within a stage

void Campaign::begin_campaign(BusContext& bus) {
  began_ms_ = bus.now_ms;
  jitter_ms_ = bus.random_below(turn_ms(bus) / 2);
  attempts_ = 0;
}

void Campaign::end_campaign(const BusContext& bus) {
  // Cancel the backoff when the latest election has a winner. That new master may at once hand its
  // role to this node, which must then run without delay.
  if (bus.rules.members_vote && bus.copy.gate.epoch == bus.copy.promise.epoch())
    backoff_until_ms_ = kNever;
  began_ms_ = kNever;
  waits_for_.clear();
}

void Campaign::await_turn(BusContext& bus, Leader& leader, bool is_ordered) {
  const bool is_empty = own_data_version(bus).is_empty();
  // A master without data may begin a new epoch without an election if no node of its replica set
  // has data. It waits if an unknown node has lately claimed slots. That node may be its successor,
  // whose data the empty master would then overwrite.
  if (bus.myself().is_master() && is_empty) {
    waits_for_ = possible_data_holders(bus);
    if (waits_for_.empty() && !bus.myself().lacks_data &&
        bus.since(bus.unknown_owner_ms) > bus.timeout_ms())
      return leader.begin_anew(bus);
  }
  const Turn turn = is_ordered ? Turn{backoff_until_ms_, {}} : next_turn(bus);
  if (!turn.waits_for.empty()) waits_for_ = turn.waits_for;
  if (bus.is_due(turn.due_ms) && (!is_empty || is_out_of_patience(bus, is_ordered)))
    begin_attempt(bus, is_ordered);
}

void Campaign::collect_promises(BusContext& bus, Election& election, Leader& leader,
                                bool is_ordered) {
  if (!attempt_->candidacy->newer_copies().empty()) return back_off(bus);
  if (!own_data_version(bus).is_empty()) {
    const Roster roster = bus.copy.roster->without(forgotten_nodes(bus, *bus.copy.roster));
    ask_for_promises(bus, roster);
    attempt_->has_deposed_master |= has_master_resigned(bus);
    waits_for_ = missing_promises(bus, roster, is_ordered);
    if (waits_for_.empty() && attempt_->candidacy->may_win(roster))
      return finish(bus, election, leader);
  }
  attempt_->gives_up =
      is_out_of_patience(bus, is_ordered) && bus.since(attempt_->began_ms) >= turn_ms(bus);
  if (attempt_->gives_up) finish(bus, election, leader);
}

// Asks the data nodes and the tie-breakers (witnesses) to accept this candidate's epoch. Every
// Cobnut voter is asked too, because it votes only for a candidate whose epoch it has accepted.
void Campaign::ask_for_promises(BusContext& bus, const Roster& roster) {
  if (bus.since(attempt_->asked_ms) < kAskAgainMs) return;
  attempt_->asked_ms = bus.now_ms;
  const Candidacy& candidacy = *attempt_->candidacy;
  BackupMessage request = {.kind = BackupMessage::Kind::kAskCopy,
                           .replica_set = bus.copy.replica_set,
                           .epoch = epoch_,
                           .data_version = own_data_version(bus)};
  NodeIds copies = roster.copies();
  add_once(copies, bus.myself().head().id);
  for (const NodeId& copy : copies)
    if (candidacy.answer_of(copy) == nullptr) send_backup_message(bus, copy, request);
  request.kind = BackupMessage::Kind::kAskWitness;
  NodeIds witnesses = roster.witnesses();
  for (const NodeId& voter : cobnut_voters(bus)) add_once(witnesses, voter);
  for (const NodeId& witness : witnesses)
    if (!contains(candidacy.allowed_by(), witness)) send_backup_message(bus, witness, request);
}

void Campaign::finish(BusContext& bus, Election& election, Leader& leader) {
  // The collected answers must be for this election's epoch (rule 4 in README.md). A quorum must
  // have answered (rule 7), unless the failover-after timeout has passed.
  ASSERT(stage_ == Stage::kAsks && attempt_->candidacy->epoch() == epoch_);
  ASSERT(attempt_->gives_up || waits_for_.empty());
  const bool is_master = bus.myself().is_master();
  if (!is_master && bus.current_epoch != epoch_) return retry_soon(bus, kOvertakenMs);
  if (attempt_->gives_up)
    bus.warn("This node stops waiting for " + joined(waits_for_) +
             ", because failover-after has elapsed. Acknowledged writes may be lost");
  waits_for_.clear();
  return is_master ? lead_again(bus, leader) : ask_for_votes(bus, election);
}

// Sets the deadline after which this election attempt is retried, unless it has one. The pause
// grows with each attempt, because every attempt makes many nodes save nodes.conf.
void Campaign::retry_soon(BusContext& bus, int64_t pause_ms) {
  if (attempt_->deadline_ms != kForever) return;
  pause_ms += 2 * step_ms(bus);
  attempt_->deadline_ms =
      bus.now_ms + grown_pause_ms(bus, pause_ms + bus.random_below(2 * pause_ms), attempts_);
  bus.tick_at(attempt_->deadline_ms);
}

// ---- the transitions

void Campaign::begin_attempt(BusContext& bus, bool is_ordered) {
  ASSERT(!bus.is_loading);  // A node that is loading its data may vote, but is never a candidate.
  become(Stage::kStopsData);
  attempt_->began_ms = bus.now_ms;
  attempt_->is_relay = !is_ordered && bus.settings.replica_no_failover;
  attempts_ = std::min(attempts_ + 1, kBackOffMax);
  epoch_ = std::max(bus.current_epoch, bus.copy.promise.epoch()) + 1;
  give_promise(bus, epoch_);
  // A master that seeks re-election votes for itself, so it cannot vote for a rival in this epoch.
  if (bus.myself().is_master()) bus.last_vote_epoch = epoch_;
  bus.note("Starting an in-sync replica set election in epoch " + std::to_string(epoch_));
}

void Campaign::begin_asking(const BusContext& bus) {
  become(Stage::kAsks);
  attempt_->candidacy.emplace(bus.myself().id, epoch_, own_data_version(bus));
}

void Campaign::ask_for_votes(BusContext& bus, Election& election) {
  become(Stage::kVotes);
  attempt_->is_forced = attempt_->gives_up || attempt_->has_deposed_master ||
                        attempt_->candidacy->answer_of(bus.myself().master->id) != nullptr;
  election.ask(bus, attempt_->is_forced);
  attempt_->deadline_ms = kForever;  // Clear any earlier deadline, so retry_soon() sets a new one.
  retry_soon(bus, std::max(kVotesMs, std::min(bus.timeout_ms() / 4, turn_ms(bus) / 2)));
}

void Campaign::lead_again(BusContext& bus, Leader& leader) {
  const bool gives_up = attempt_->gives_up;
  become(Stage::kWaits);
  bus.note("This master was re-elected in epoch " + std::to_string(epoch_));
  bus.myself().config_epoch = std::max(bus.myself().config_epoch, epoch_);
  bus.announces = true;
  return gives_up ? leader.begin_anew(bus) : leader.begin_term(bus, epoch_);
}

void Campaign::abandon_attempt(Election& election) {
  become(Stage::kWaits);
  election.drop_attempts();
}

void Campaign::become(Stage next) {
  if (next == Stage::kWaits) {
    ASSERT(stage_ != Stage::kWaits);
    attempt_.reset();
  } else {
    ASSERT_EQ(static_cast<int>(next), static_cast<int>(stage_) + 1);
    if (stage_ == Stage::kWaits) attempt_ = Attempt{};
  }
  stage_ = next;
}

// ---- questions

// Returns true if the election has lasted longer than the failover-after setting, so the candidate
// may win without a quorum. An election for CLUSTER FAILOVER (`is_ordered`) always needs a quorum.
bool Campaign::is_out_of_patience(const BusContext& bus, bool is_ordered) const {
  const int64_t patience_ms = bus.settings.failover_after_ms;
  return patience_ms > 0 && !is_ordered && bus.since(began_ms_) >= patience_ms;
}

// Returns when this node may run for election: never while a live in-sync node has newer data.
Campaign::Turn Campaign::next_turn(const BusContext& bus) const {
  if (awaits_successor(bus, epoch_)) return {};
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
  if (!newer.empty()) return {kForever, newer};
  const bool relays = !myself.is_master() && bus.settings.replica_no_failover;
  const int64_t first_ms = relays ? kRelayDelayMs : replica_set_delay_ms(bus);
  const int64_t delay_ms = rank == 0 ? first_ms : rank * turn_ms(bus) + jitter_ms_;
  const bool awaits_sync = own.is_empty() && !myself.is_master();
  return {std::max(began_ms_ + delay_ms, backoff_until_ms_),
          awaits_sync ? NodeIds{myself.master->id} : NodeIds{}};
}

// Returns the nodes that must still accept this epoch before the candidate may win.
NodeIds Campaign::missing_promises(const BusContext& bus, const Roster& roster,
                                   bool is_ordered) const {
  const Candidacy& candidacy = *attempt_->candidacy;
  const Node& master = bus.myself().head();
  const auto has_answered = [&](const NodeId& id) { return candidacy.answer_of(id) != nullptr; };
  NodeIds missing;
  for (const CopyList& list : roster.lists) {
    // `is_unique` means that no rival can win the same epoch. Votes ensure that for a replica, but
    // a master is re-elected without votes. So a master needs tie-breakers (witnesses), or answers
    // from a write quorum. If at most two masters own slots, it needs neither: a rival could not
    // get a majority without this master's vote.
    const bool is_unique =
        !bus.myself().is_master() || list.has_witnesses() || bus.slots.owners() <= 2 ||
        static_cast<size_t>(std::ranges::count_if(list.copies, has_answered)) > list.backups();
    for (const NodeId& copy : list.copies)
      if (!has_answered(copy) && !(is_unique && candidacy.has_copies(list)))
        add_once(missing, copy);
    for (const NodeId& witness : list.witnesses)
      if (!candidacy.has_witnesses(list) && !contains(candidacy.allowed_by(), witness))
        add_once(missing, attempt_->is_outdated ? master.id : witness);
  }
  // Unless the master has failed, it must confirm that it has stopped serving.
  if (!has_answered(master.id) && !attempt_->has_deposed_master &&
      (is_ordered || !master.is_failed()))
    add_once(missing, master.id);
  return missing;
}

// Each public function that changes the campaign ends with this check.
void Campaign::check_invariants() const {
  ASSERT(attempt_.has_value() == (stage_ != Stage::kWaits));
  ASSERT(began_ms_ != kNever || (!attempt_ && waits_for_.empty()));
  if (!attempt_) return;
  ASSERT(attempts_ >= 1 && attempts_ <= kBackOffMax);
  ASSERT(attempt_->candidacy.has_value() == (stage_ != Stage::kStopsData));
  ASSERT(!attempt_->candidacy || attempt_->candidacy->epoch() == epoch_);
  if (stage_ == Stage::kVotes) {
    // The votes may never come, so only the deadline is sure to end this stage.
    ASSERT(attempt_->deadline_ms != kForever && waits_for_.empty());
    ASSERT(attempt_->is_forced || !attempt_->gives_up);
  } else {
    ASSERT(!attempt_->is_forced);
  }
}

}  // namespace cobnut::cluster
