#include "cluster/state/election.h"

#include "base/assert.h"
#include "base/format.h"
#include "cluster/backups/witnessing.h"
#include "cluster/state/roles.h"
#include "cluster/state/sending.h"
#include "cluster/state/slot_owners.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kAttemptsMax = 8;
constexpr int64_t kReplicaSetTurnMs = 10;  // This is about as long as two elections take.
constexpr int64_t kRankTurnMs = 1000;
// When a partition heals, the master and better replicas get this long to show up too.
constexpr int64_t kAfterCutMs = 1000;
constexpr int64_t kRetryMs = 100, kEarlyRetryMs = 20;

// Returns an empty text if this node may vote.
Bytes reason_to_refuse(const BusContext& bus, const Node& candidate, const BusMessage& request) {
  const Node* master = candidate.master;
  if (!bus.can_save) return "the cluster-config-file cannot be saved";
  if (request.current_epoch < bus.current_epoch) return "a newer epoch has begun";
  if (request.current_epoch <= bus.last_vote_epoch) return "this node has voted in that epoch";
  if (master == nullptr || master->id.bytes() != request.master)
    return "it is not known as a replica of its master";
  if ((request.message_flags & message_flag::kForced) != 0) return {};
  if (master->is_master() && master->lacks_data) return {};
  if (bypasses_witness(bus, candidate, request.current_epoch))
    return "its shard has synchronous replicas, and it may lack acknowledged writes";
  if (!master->is_failed()) return "its master has not failed";
  if (!has_missed(bus, *master)) return "its master was reachable within the node timeout";
  return {};
}

// Returns why this replica may not ask for votes, or an empty text.
Bytes obstacle_to_running(const BusContext& bus) {
  const BusSettings& settings = bus.settings;
  if (settings.replica_no_failover) return "cluster-replica-no-failover is set";
  // It takes one node timeout to notice the failure, which does not count.
  const int64_t down_ms_max = (settings.replica_validity_factor + 1) * bus.timeout_ms() +
                              settings.replica_ping_period_s * 1000;
  const bool has_more = bus.myself().master->lacks_data && bus.replication.has_keys;
  if (settings.replica_validity_factor != 0 && bus.since(bus.synced_ms) > down_ms_max && !has_more)
    return "its data are too old for cluster-replica-validity-factor";
  return {};
}

bool reaches_most_masters(const BusContext& bus) {
  const auto is_silent = [&](const Node& node) {
    return bus.since(node.heard_ms) >= bus.timeout_ms();
  };
  return are_most_masters_left(bus, is_silent);
}

// Returns how many replicas of the same master have a better claim to replace it than this one.
int64_t rank_among_replicas(const BusContext& bus) {
  const Node& myself = bus.myself();
  const uint64_t offset = bus.replication.offset;
  return std::ranges::count_if(bus.members.others(), [&](const auto& node) {
    if (node->master != myself.master || node->is_failing() || node->has(node_flag::kNoFailover))
      return false;
    return node->offset > offset || (node->offset == offset && node->id < myself.id);
  });
}

}  // namespace

int64_t replica_set_delay_ms(const BusContext& bus) {
  return kReplicaSetTurnMs * std::ranges::count_if(bus.members.failing(), [&](const Node* node) {
           return node->has_slots() && node->id < bus.myself().head().id;
         });
}

void take_vote_request(BusContext& bus, const Node& candidate, LinkId link,
                       const BusMessage& request) {
  if (!is_voter(bus, bus.myself())) return;
  Bytes reason = reason_to_refuse(bus, candidate, request);
  if (correct_claim(bus, candidate, link, request))
    reason = "its slots have an owner with a newer epoch";
  const std::string subject = formatted("{} in epoch {}", candidate.label(), request.current_epoch);
  if (!reason.empty()) return bus.note("No vote for " + subject + ": " + std::string(reason));
  ASSERT(bus.can_save);                                 // The vote must reach the disk (I26).
  ASSERT(request.current_epoch > bus.last_vote_epoch);  // A voter votes once in an epoch.
  bus.note("Voting for " + subject);
  bus.last_vote_epoch = request.current_epoch;
  bus.changed();
  send(bus, link, own_message(bus, MessageType::kVote));
}

void Election::advance(BusContext& bus, bool is_forced) {
  const Node* master = bus.myself().master;
  if (master == nullptr || !bus.can_save) return;
  if (!is_forced) {
    if (!master->has_slots()) return;
    poll_masters(bus);
    if (!reaches_most_masters(bus)) cut_off_ms_ = bus.now_ms;
    if (!master->is_failed()) began_ms_ = kNever;
    if (!master->is_failed() || !may_run(bus) || !is_our_turn(bus)) return;
  }
  // Masters refuse an epoch once they have seen a newer one, so there is little to wait for then.
  const bool is_overtaken = !attempts_.empty() && attempts_.size() < kAttemptsMax &&
                            attempts_.back().epoch < bus.current_epoch;
  if (!bus.is_due(is_overtaken ? early_retry_ms_ : retry_ms_)) return;
  bus.current_epoch++;
  ask(bus, is_forced);
}

// The PONGs of the masters say whether they miss the master too. That is sooner than gossip.
void Election::poll_masters(BusContext& bus) {
  const Node* master = bus.myself().master;
  if (master == nullptr || !master->has_slots() || !master->has(node_flag::kSuspected)) {
    poll_pause_ms_.reset();
    return;
  }
  if (!bus.is_due(next_poll_ms_)) return;
  next_poll_ms_ = bus.now_ms + poll_pause_ms_.grow();
  bus.tick_at(next_poll_ms_);
  for (const auto& node : bus.members.others())
    if (is_voter(bus, *node) && !master->reports.contains(node.get())) ping(bus, *node);
}

bool Election::may_run(BusContext& bus) {
  const Bytes obstacle = bus.since(cut_off_ms_) < kAfterCutMs ? "most masters are unreachable"
                                                              : obstacle_to_running(bus);
  if (std::exchange(obstacle_, obstacle) != obstacle && !obstacle.empty())
    bus.warn("This replica does not replace its failed master: " + std::string(obstacle));
  if (!obstacle.empty()) began_ms_ = kNever;
  return obstacle.empty();
}

bool Election::is_our_turn(BusContext& bus) {
  const bool begins = began_ms_ == kNever;
  if (begins) {
    *this = {};
    began_ms_ = bus.now_ms;
    jitter_ms_ = kRankTurnMs / 2 + bus.random_below(kRankTurnMs / 2);
  }
  const int64_t rank = rank_among_replicas(bus);
  const int64_t delay_ms = rank == 0 ? replica_set_delay_ms(bus) : jitter_ms_ + rank * kRankTurnMs;
  if (begins)
    bus.note(formatted("Start of election delayed for {} ms (rank #{}, offset {})", delay_ms, rank,
                       bus.replication.offset));
  return bus.is_due(began_ms_ + delay_ms);
}

void Election::ask(BusContext& bus, bool is_forced) {
  ASSERT(bus.can_save);  // The new epoch must reach the disk (I26).
  if (attempts_.size() == kAttemptsMax) {
    bus.note(formatted("Failover attempt expired: epoch {} brought {} of {} votes",
                       attempts_.front().epoch, attempts_.front().voters.size(),
                       votes_to_win(bus)));
    attempts_.pop_front();
  }
  attempts_.push_back({bus.current_epoch, bus.now_ms, is_forced});
  // Each attempt makes every node save its table, so the pauses grow.
  const auto count = static_cast<int64_t>(attempts_.size());
  retry_ms_ = bus.now_ms + count * (kRetryMs + bus.random_below(2 * kRetryMs));
  early_retry_ms_ =
      bus.now_ms + count * (kEarlyRetryMs + bus.random_below(kRetryMs - kEarlyRetryMs));
  bus.note("Asking for votes in epoch " + std::to_string(bus.current_epoch));
  bus.changed();

  // The FAIL of another node might reach a master later than this request.
  if (!is_forced && count == 1)
    broadcast(bus, own_message(bus, MessageType::kFail, bus.myself().master->id.bytes()));
  BusMessage request = own_message(bus, MessageType::kVoteRequest);
  if (is_forced) request.message_flags |= message_flag::kForced;
  broadcast(bus, request);

  // In a failover group the candidate is a voter too, under the same rules as the others.
  const Node& myself = bus.myself();
  if (!is_voter(bus, myself) || !reason_to_refuse(bus, myself, request).empty() ||
      !bus.settings.keeps(Safeguard::kOwnVote))
    return;
  bus.last_vote_epoch = bus.current_epoch;
  attempts_.back().voters.insert(myself.id);
}

void Election::take_vote(BusContext& bus, const Node& voter, uint64_t epoch, bool is_forced) {
  const auto attempt = std::ranges::find(attempts_, epoch, &Attempt::epoch);
  if (attempt == attempts_.end() || !is_voter(bus, voter) || !bus.can_save) return;
  const Node& master = *bus.myself().master;
  if (!(attempt->is_forced ? is_forced : master.is_failed()) || master.config_epoch >= epoch)
    return;
  attempt->voters.insert(voter.id);
  if (!is_majority(bus, [&](const Node& node) { return attempt->voters.contains(node.id); }))
    return;

  // Later than this, the old master may have come back and renewed its lease.
  const int64_t patience_ms = bus.timeout_ms() / 4 + extra_timeout_ms_;
  if (attempt->is_forced || bus.since(attempt->asked_ms) <= patience_ms) {
    bus.has_won_with_backups = bus.copy.is_ruled;
    return take_over(bus, epoch);
  }
  bus.warn(
      formatted("The votes of epoch {} came too late: cluster-node-timeout is too short for this "
                "network or these disks",
                epoch));
  extra_timeout_ms_ += kRetryMs;  // else such a cluster would never elect
  attempts_.erase(attempt);
}

void Election::restart(BusContext& bus) {
  if (!attempts_.empty())
    bus.note(formatted(
        "Failover election in progress for epoch {} has no winner. Resetting the election",
        attempts_.back().epoch));
  *this = {};
}

}  // namespace cobnut::cluster
