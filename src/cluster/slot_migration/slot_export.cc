#include "cluster/slot_migration/slot_export.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cluster/slot_migration/migration_rules.h"

namespace cobnut::cluster {
namespace {

using End = MigrationStats::End;
using SlotStep = admin_request::MigrateSlots::Step;

constexpr size_t kUnsentMax = 256 << 10;  // the walk waits while more bytes are unsent
constexpr int64_t kRepeatMs = 200;   // the pause before a grant or a connection attempt is repeated
constexpr size_t kReplyShown = 200;  // the most bytes of a reply that an error quotes

}  // namespace

SlotExport::SlotExport(MigrationContext& context, MigrationRecord record, bool is_given)
    : SlotMigration(context, std::move(record)), is_cobnut_(is_given) {
  is_given ? set_phase(Phase::kGiven, "failover-granted")
           : set_phase(Phase::kConnecting, "connecting");
}

void SlotExport::set_phase(Phase phase, Bytes state) {
  phase_ = phase;
  context_.status.set_state(name(), state);
}

int64_t SlotExport::end(End how, const std::string& message) {
  open_slots();
  context_.status.end(name(), how, message);
  return kOver;
}

int64_t SlotExport::step(int64_t now_ms) {
  if (link_ != nullptr) read(now_ms);
  const std::shared_ptr<const ClusterView> view = host_.view();
  const int64_t next = phase_ == Phase::kLeft    ? release(now_ms)
                       : phase_ == Phase::kGiven ? hand_over(*view, now_ms)
                                                 : send(*view, now_ms);
  if (keys_ != nullptr) keys_->pace_writers(now_ms);
  if (link_ == nullptr) return next;
  link_->flush();
  return link_->unsent() > 0 && link_->problem().empty() ? std::min(next, kSoon) : next;
}

// ---- the link

void SlotExport::connect(const NodeView& target, int64_t now_ms) {
  link_ = host_.connect(target);
  linked_to_ = target.id;
  linked_replica_set_ = replica_set_of(target);
  connected_ms_ = now_ms;
  granted_ms_ = 0;
  refusal_.clear();
  const Login& login = context_.settings.login;
  replies_awaited_ = login.empty() ? 1 : 2;
  login.empty() ? introduce() : link_->send(login.request());
}

void SlotExport::introduce() {
  std::vector<std::string> argv = {"CLUSTER",
                                   "SYNCSLOTS",
                                   phase_ == Phase::kGiven ? "RESUME" : "ESTABLISH",
                                   "SOURCE",
                                   host_.view()->myself().id,
                                   "NAME",
                                   name(),
                                   "SLOTSRANGE"};
  for (const SlotRange& range : ranges_of(record_.slots)) {
    argv.push_back(std::to_string(range.first));
    argv.push_back(std::to_string(range.last));
  }
  link_->send(argv);
}

void SlotExport::read(int64_t now_ms) {
  while (replies_awaited_ > 0) {
    const std::optional<std::string> line = refusal_.empty() ? link_->read_line() : std::nullopt;
    if (!line) return;
    if (!line->starts_with('+')) {
      refusal_ = "The target has replied " + printable(*line, kReplyShown);
    } else if (--replies_awaited_ == 1) {
      introduce();
    } else {
      acknowledged_ms_ = 0;
    }
  }
  if (now_ms - acknowledged_ms_ >= kAckEveryMs && link_->unsent() <= kUnsentMax) {
    link_->say("ACK");
    acknowledged_ms_ = now_ms;
  }
  for (auto argv = link_->read_request(); !argv.empty(); argv = link_->read_request())
    take_step(argv, now_ms);
}

// Another node may have taken the target's address. It must neither take nor refuse the slots.
void SlotExport::take_capability(Bytes arg) {
  is_cobnut_ |= arg == "cobnut";
  if (arg.starts_with(kReplicaSetCapability) &&
      arg.substr(kReplicaSetCapability.size()) != linked_replica_set_)
    refusal_ = "A node of another group answers at the address of the target";
}

void SlotExport::take_step(std::span<const Bytes> argv, int64_t now_ms) {
  if (!refusal_.empty()) return;
  const std::string step = step_of(argv);
  if (step == "ACK") {
    context_.status.acknowledge(name());
  } else if (step == "CAPA") {
    if (argv.size() > 3) take_capability(argv[3]);
  } else if (step == "STORED" && argv.size() == 4) {
    const int64_t bytes = parse_int(argv[3]).value_or(-1);
    if (keys_ != nullptr && bytes >= 0) keys_->note_stored(bytes, now_ms);
  } else if (step == "REQUEST-PAUSE" && phase_ == Phase::kStreaming) {
    wants_pause_ = true;
  } else if (step == "REQUEST-PAUSE" && phase_ == Phase::kClosed) {
    wants_keys_ = true;
  } else if (step == "RESEND" && argv.size() == 4 && wanted_keys_.size() < KeyReceiver::kGoneMax) {
    wanted_keys_.emplace_back(argv[3]);
  } else if (step == "REQUEST-FAILOVER" && phase_ == Phase::kClosed) {
    wants_slots_ = true;
  } else if (step == "REFUSED" && phase_ == Phase::kGiven) {
    refuses_ = true;
  } else if (step == "FAILED" && argv.size() == 4) {
    refusal_ = "The target has given up: " + printable(argv[3], kReplyShown);
  } else {
    refusal_ = "The target has sent " + printable(step.empty() ? argv[0] : step, kReplyShown) +
               " out of turn";
  }
}

std::string SlotExport::link_problem(int64_t now_ms) const {
  if (!refusal_.empty()) return refusal_;
  if (!link_->problem().empty()) return "Connection lost to target: " + link_->problem();
  const bool is_silent = now_ms - link_->heard_ms() > context_.settings.silence_ms;
  return is_silent ? "The target has been silent for longer than repl-timeout" : "";
}

// ---- before the slots are given

int64_t SlotExport::send(const ClusterView& view, int64_t now_ms) {
  if (context_.status.take_cancel(name())) return end(End::kCancelled);
  // Checking every slot at each step would cost too much. close_slots() checks again in any case.
  if (now_ms - checked_ms_ >= kLater) {
    checked_ms_ = now_ms;
    if (!serves_all()) return end(End::kFailed, "Slots are no longer owned by myself");
  }
  const NodeView* const target = view.find(record_.peer);
  if (target == nullptr || target->has(node_flag::kFailed))
    return end(End::kFailed, "The target has failed, or has left the cluster");
  if (link_ == nullptr) connect(*target, now_ms);
  std::string problem = link_problem(now_ms);
  if (problem.empty() && keys_ != nullptr) problem = keys_->problem();
  if (!problem.empty()) return end(End::kFailed, problem);
  if (replies_awaited_ > 0) return kLater;
  if (phase_ == Phase::kConnecting) {
    link_->say("CAPA", "cobnut");
    keys_ = host_.send_keys(record_.slots, *link_);
    set_phase(Phase::kSnapshot, "snapshotting");
  }
  return phase_ == Phase::kClosed ? await_request(now_ms) : send_keys(*target, now_ms);
}

bool SlotExport::serves_all() const {
  return host_.leads(role_epoch_) &&
         host_.in_state(record_.slots, SlotState::kServed) == record_.slots;
}

// Function libraries are sent when the walk ends. Those that were loaded later are sent just after
// the slots close.
int64_t SlotExport::send_keys(const NodeView& target, int64_t now_ms) {
  if (link_->unsent() > kUnsentMax) return kSoon;
  const bool is_caught_up = link_->unsent() == 0;
  if (phase_ == Phase::kSnapshot) keys_->walk();
  const bool closes = wants_pause_ && is_caught_up && keys_->is_target_near() && close_slots();
  const bool ends_walk = phase_ == Phase::kSnapshot && keys_->is_walked();
  keys_->send();
  if ((closes || ends_walk) && target.keeps_records) keys_->send_libraries();
  if (closes) {
    link_->say("PAUSED");
    set_phase(Phase::kClosed, "failover-paused");
    closed_ms_ = now_ms;
  } else if (ends_walk) {
    link_->say("SNAPSHOT-EOF");
    set_phase(Phase::kStreaming, "replicating");
  }
  return phase_ == Phase::kSnapshot ? kAtOnce : kSoon;
}

// Closes the slots, so that their commands wait, and returns whether it has. Slots that have just
// arrived here stay open until the migration that brought them is settled.
bool SlotExport::close_slots() {
  ASSERT(phase_ == Phase::kStreaming && !is_closed_);  // the slots close only once (I31)
  for (const MigrationRecord& other : host_.records()) {
    if ((other.slots & record_.slots).any()) return false;
  }
  if ((slots_in(host_.slot_record().arrived) & record_.slots).any()) return false;
  host_.write(role_epoch_, [this] {
    if (!serves_all() || !keys_->drain()) return;
    keys_->end_changes();
    host_.set_closed(record_.slots, true);
    is_closed_ = true;
  });
  return is_closed_;
}

void SlotExport::open_slots() {
  if (std::exchange(is_closed_, false)) host_.set_closed(record_.slots, false);
}

int64_t SlotExport::await_request(int64_t now_ms) {
  ASSERT(is_closed_);  // no command may use the slots after the last change was sent (I31)
  const SourceStep step =
      source_step({.is_closed = is_closed_,
                   .is_requested = wants_slots_,
                   .is_late = now_ms - closed_ms_ > context_.settings.closed_ms});
  if (step == SourceStep::kReopen) return end(End::kFailed, "Unpaused before failover completed");
  if (step == SourceStep::kRecord) {
    bool gives = false;
    host_.write(role_epoch_, [&] {
      gives = serves_all() && keys_->problem().empty() && (!is_cobnut_ || host_.store(record_));
    });
    if (!gives) return kSoon;
    position_ = host_.position();
    set_phase(Phase::kGiven, "failover-granted");
    return kAtOnce;
  }
  if (!wants_keys_) return kSoon;
  wants_keys_ = !host_.write(role_epoch_, [this] {
    for (const std::string& key : std::exchange(wanted_keys_, {})) keys_->add_key(key);
  });
  keys_->send();
  if (!wants_keys_) link_->say("PAUSED");
  return kSoon;
}

// ---- after the slots are given

bool SlotExport::store(MigrationRecord::Kind kind) {
  record_.kind = kind;
  if (!host_.write(role_epoch_, [this] { host_.store(record_); })) return false;
  position_ = host_.position();
  return true;
}

// The replica set stops claiming the slots before it grants them. This master cannot know whether
// its predecessor's records were acknowledged, so it writes them again.
bool SlotExport::disown() {
  if (!is_disowned_ && (position_ || store(MigrationRecord::Kind::kGiven))) {
    is_disowned_ = host_.write(role_epoch_, [this] {
      host_.administer({SlotStep::kGive, ranges_of(record_.slots), {}});
    });
    position_ = host_.position();
  }
  return is_disowned_;
}

// A claim on the bus may be stale, so only the SlotRecord says that a Cobnut node has the slots.
bool SlotExport::is_taken(const ClusterView& view) const {
  if (!is_cobnut_) return owned_by(view, record_.slots, view.myself().id).none();
  return is_disowned_ && (host_.slot_record().given & record_.slots).none();
}

int64_t SlotExport::hand_over(const ClusterView& view, int64_t now_ms) {
  if (is_taken(view)) return leave(view, now_ms);
  if (!host_.leads(role_epoch_)) {
    if (is_cobnut_) withhold_slots();  // this master may be elected again
    return end(End::kFailed, "The role of this node has changed");
  }
  if (!is_cobnut_) return grant_to_valkey(now_ms);
  if (!disown()) return kLater;
  // Once another node claims the slots, clients need not wait for the target's confirmation,
  // because a redirect does no harm.
  const bool is_claimed = owned_by(view, record_.slots, view.myself().id).none();
  if (is_closed_ && (is_claimed || now_ms - closed_ms_ > context_.settings.closed_ms))
    withhold_slots();
  // CLUSTER FORGET and CANCELSLOTMIGRATIONS together say that the target is gone for good.
  const NodeView* const target = peer_master(view, record_);
  if (target == nullptr && !std::exchange(has_warned_of_lost_target_, true))
    log::warning("cluster",
                 "The target shard of slot migration {} has no node. If it is gone for good, take "
                 "the slots back with CLUSTER CANCELSLOTMIGRATIONS",
                 name());
  is_abandoned_ |= context_.status.take_cancel(name()) && target == nullptr;
  const SourceStep step = source_step({.has_record = true,
                                       .is_answered = host_.is_answered(*position_),
                                       .is_refused = refuses_ || is_abandoned_});
  if (step == SourceStep::kTakeBack) return take_back();
  if (step == SourceStep::kGrant && target != nullptr) grant(*target, now_ms);
  return now_ms - closed_ms_ < kRepeatMs || is_closed_ ? kSoon : kLater;
}

// Stops serving the slots. From here on, their commands get an error or a redirect, and do not
// wait.
void SlotExport::withhold_slots() {
  host_.with_all_shards([this] {
    const SlotSet served = host_.in_state(record_.slots, SlotState::kServed);
    host_.set_state(served, SlotState::kElsewhere);
  });
  open_slots();
  keys_.reset();
}

// The grant is repeated, because the target may have a new master.
void SlotExport::grant(const NodeView& target, int64_t now_ms) {
  // Only slots that are recorded as given are granted (I37, and rule 1 of migration_rules.h).
  ASSERT(phase_ == Phase::kGiven && is_disowned_);
  if (link_ == nullptr || linked_to_ != target.id || !link_problem(now_ms).empty()) {
    if (now_ms - connected_ms_ < kRepeatMs) return;
    keys_.reset();
    connect(target, now_ms);
  } else if (replies_awaited_ == 0 && link_->unsent() == 0 && now_ms - granted_ms_ >= kRepeatMs) {
    link_->say("FAILOVER-GRANTED");
    granted_ms_ = now_ms;
  }
}

// Valkey keeps no record and never refuses, so only a timeout can end the wait.
int64_t SlotExport::grant_to_valkey(int64_t now_ms) {
  if (granted_ms_ == 0) {
    link_->say("FAILOVER-GRANTED");
    granted_ms_ = now_ms;
  }
  if (now_ms - granted_ms_ <= context_.settings.closed_ms) return kSoon;
  return end(End::kFailed, "Unpaused before failover completed");
}

// The migration's record is erased after the slots are taken back. A successor that still finds it
// asks the target again.
int64_t SlotExport::take_back() {
  // A timeout alone never takes the slots back (rule 5 of migration_rules.h).
  ASSERT(refuses_ || is_abandoned_);
  const bool took = host_.write(role_epoch_, [this] {
    const SlotSet given = host_.slot_record().given & record_.slots;
    host_.administer({SlotStep::kTake, ranges_of(given), {}});
    host_.erase(record_);
    host_.set_state(host_.in_state(given, SlotState::kElsewhere), SlotState::kServed);
  });
  if (!took) return kSoon;
  return refuses_ ? end(End::kFailed, "The target has refused the slots") : end(End::kCancelled);
}

int64_t SlotExport::leave(const ClusterView& view, int64_t now_ms) {
  open_slots();
  keys_.reset();
  const bool is_stored = store(MigrationRecord::Kind::kDropped);
  if (!is_stored && host_.leads(role_epoch_)) return kSoon;
  const NodeView* const target = peer_master(view, record_);
  if (target == nullptr || owned_by(view, record_.slots, target->id) != record_.slots)
    return end(End::kFailed, "Slots are no longer owned by myself");
  end(End::kSuccess);
  set_phase(Phase::kLeft, {});
  left_ms_ = now_ms;
  return is_stored ? kAtOnce : kOver;
}

int64_t SlotExport::release(int64_t now_ms) {
  if (!is_cobnut_ || link_ == nullptr || replies_awaited_ > 0 || !host_.leads(role_epoch_))
    return kOver;
  if (!host_.is_answered(*position_))
    return now_ms - left_ms_ > context_.settings.closed_ms ? kOver : kSoon;
  link_->say("RELEASED");
  return kOver;
}

}  // namespace cobnut::cluster
