#include "cluster/slot_migration/slot_import.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/text.h"

namespace cobnut::cluster {
namespace {

using ImportStep = admin_request::MigrateSlots::Step;

// These limit how long a slice of requests holds its shards. A slice with many shards gets longer,
// since locking them takes time too.
constexpr int64_t kStoreUs = 300, kStoreUsPerShard = 1;
// A slice stores at least this many bytes, however long that takes. On a busy machine, the time
// limit alone could allow fewer changes than arrive between two slices. Then the source's writers
// would wait.
constexpr size_t kStoreBytesMin = 8 << 10;
constexpr size_t kStepShown = 64;  // the most bytes of a step's name that an error quotes

}  // namespace

SlotImport::SlotImport(MigrationContext& context, MigrationRecord record, bool resumes,
                       std::unique_ptr<MigrationLink> link)
    : SlotMigration(context, std::move(record), std::move(link)),
      phase_(resumes ? Phase::kResumed : Phase::kClearing),
      is_cobnut_(resumes) {
  context_.status.set_state(name(), resumes ? "failover-requested" : "waiting-for-ack");
  if (!resumes) return;
  link_->reply("+OK");
  introduce();
}

void SlotImport::introduce() {
  link_->say("CAPA", std::string(kReplicaSetCapability) + replica_set_of(host_.view()->myself()));
  link_->say("CAPA", "cobnut");
}

int64_t SlotImport::step(int64_t now_ms) {
  const int64_t next = advance(now_ms);
  if (is_acknowledged_ && link_->unsent() == 0 && now_ms - acknowledged_ms_ >= kAckEveryMs) {
    link_->say("ACK");
    acknowledged_ms_ = now_ms;
  }
  link_->flush();
  return link_->unsent() > 0 && link_->problem().empty() ? std::min(next, kSoon) : next;
}

int64_t SlotImport::advance(int64_t now_ms) {
  if (!host_.leads(role_epoch_)) return fail("The role of this node has changed");
  if (phase_ >= Phase::kComplete) return decide(now_ms);
  if (const std::string why = problem(now_ms); !why.empty()) return fail(why);
  return phase_ == Phase::kClearing ? clear() : receive(now_ms);
}

int64_t SlotImport::fail(const std::string& message) {
  if (phase_ == Phase::kClearing) link_->reply("-ERR " + message);
  if (is_cobnut_) link_->say("FAILED", message);
  context_.status.end(name(), MigrationStats::End::kFailed, message);
  return kOver;
}

// Returns why no grant can come over this link any more, or an empty string if one still can.
std::string SlotImport::problem(int64_t now_ms) {
  if (!link_->problem().empty()) return "Connection lost to source: " + link_->problem();
  if (link_->is_drained() && now_ms - link_->heard_ms() > context_.settings.silence_ms)
    return "The source has been silent for longer than repl-timeout";
  if (verdict_ != ImportVerdict::kNone || phase_ == Phase::kResumed) return {};
  if (now_ms - checked_ms_ >= kLater) {
    checked_ms_ = now_ms;
    if (owned_by(*host_.view(), record_.slots, record_.peer) != record_.slots)
      return "Slots are no longer owned by source node";
  }
  return keys_ != nullptr ? keys_->problem() : std::string();
}

// ---- the keys

// Drops old keys of the slots, and stores this migration's record. The source may be a replaced
// master that does not know it yet. So this waits until the manager has ended the records of
// earlier migrations of these slots, and never overwrites them.
int64_t SlotImport::clear() {
  bool is_clear = false, is_open = false;
  host_.write(role_epoch_, [&] {
    is_open = host_.in_state(record_.slots, SlotState::kElsewhere) != record_.slots;
    const auto overlaps = [this](const MigrationRecord& other) {
      return (other.slots & record_.slots).any();
    };
    is_clear = !is_open && std::ranges::none_of(host_.records(), overlaps) &&
               host_.drop_keys(record_.slots) && host_.store(record_);
  });
  if (is_open) return fail("Slots are being manually imported");
  if (!is_clear) return kSoon;
  keys_ = host_.receive_keys(record_.slots);
  link_->reply("+OK");
  phase_ = Phase::kSnapshot;
  context_.status.set_state(name(), "receiving-snapshot");
  return kAtOnce;
}

int64_t SlotImport::receive(int64_t now_ms) {
  Status stored = Ok{};
  bool waits = false;
  const auto store = [&](const MigrationHost::Slice& slice) {
    Result<bool> has_room = keys_->has_room(now_ms);
    waits = has_room.ok() && !*has_room;
    if (!has_room.ok()) stored = Error{has_room.error()};
    if (has_room.ok() && !waits) stored = keys_->in_slice([&] { return store_slice(slice); });
  };
  if (!link_->is_drained() && (!host_.write_slice(role_epoch_, *link_, store) || waits))
    return kSoon;
  if (!stored.ok()) return fail(stored.error());
  if (phase_ == Phase::kComplete) requested_ms_ = now_ms;
  if (counts_from_ && phase_ != Phase::kComplete) report_progress();
  // The less data is in flight when the source closes the slots, the shorter its clients wait. So
  // the pause is requested when all input is stored. A source that gets STORED reports picks the
  // moment itself.
  if ((counts_from_ || link_->is_drained()) && std::exchange(owes_pause_request_, false))
    link_->say("REQUEST-PAUSE");
  return link_->is_drained() ? kLater : kAtOnce;
}

void SlotImport::report_progress() {
  constexpr size_t kUnsentReportsMax = 4096;  // bytes
  if (link_->taken() == reported_ || link_->unsent() > kUnsentReportsMax) return;
  reported_ = link_->taken();
  link_->say("STORED", std::to_string(reported_ - *counts_from_));
}

Status SlotImport::store_slice(const MigrationHost::Slice& slice) {
  const int64_t until_us =
      monotonic_clock_us() +
      std::max(kStoreUs, kStoreUsPerShard * static_cast<int64_t>(slice.shards));
  const size_t unread = link_->unread();
  const auto goes_on = [&] {
    const size_t bytes = unread - link_->unread();
    if (bytes >= slice.bytes_max) return false;
    return keys_->is_in_transaction() || bytes < kStoreBytesMin || monotonic_clock_us() < until_us;
  };
  Status stored = Ok{};
  do {
    const std::span<const Bytes> argv = link_->read_request();
    if (argv.empty()) break;
    const std::string step = step_of(argv);
    stored = step.empty() ? keys_->apply(argv) : take_step(step, argv);
  } while (stored.ok() && phase_ != Phase::kComplete && goes_on());
  return stored;
}

Status SlotImport::take_step(const std::string& step, std::span<const Bytes> argv) {
  if (step == "ACK") {
    is_acknowledged_ = true;
    context_.status.acknowledge(name());
  } else if (step == "CAPA") {
    if (argv.size() > 3 && argv[3] == "cobnut" && !std::exchange(is_cobnut_, true)) introduce();
    if (argv.size() > 3 && argv[3] == kProgressCapability) counts_from_ = link_->taken();
  } else if (step == "LIBRARY" && argv.size() == 4 && phase_ < Phase::kComplete) {
    keys_->add_library(argv[3]);
  } else if (step == "SNAPSHOT-EOF" && phase_ == Phase::kSnapshot) {
    phase_ = Phase::kStreaming;
    owes_pause_request_ = true;
    context_.status.set_state(name(), "waiting-for-paused");
  } else if (step == "PAUSED" && phase_ == Phase::kStreaming) {
    return take_pause();
  } else if (step == "FAILOVER-GRANTED" && phase_ >= Phase::kComplete) {
    is_granted_ = true;
  } else if (step == "RELEASED" && phase_ >= Phase::kComplete) {
    is_released_ = true;
  } else {
    return Error{"The source has sent " + printable(step.empty() ? argv[0] : step, kStepShown) +
                 " out of turn"};
  }
  return Ok{};
}

Status SlotImport::take_pause() {
  const auto stale = keys_->take_stale();
  if (stale.empty()) {
    link_->say("REQUEST-FAILOVER");
    phase_ = Phase::kComplete;
    context_.status.set_state(name(), "failover-requested");
    return Ok{};
  }
  if (!is_cobnut_) return Error{"A key expired here before its last change arrived: try again"};
  for (const std::string& key : stale) link_->say("RESEND", key);
  link_->say("REQUEST-PAUSE");
  return Ok{};
}

// ---- the slots

int64_t SlotImport::decide(int64_t now_ms) {
  for (auto argv = link_->read_request(); !argv.empty(); argv = link_->read_request()) {
    if (Status taken = take_step(step_of(argv), argv); !taken.ok()) return fail(taken.error());
  }
  if (has_claimed_ &&
      (is_released_ || (slots_in(host_.slot_record().arrived) & record_.slots).none()))
    return finish();
  if (is_released_) return fail("The source has released slots that were not claimed here");
  // Valkey opens its slots again after a time, whatever it has granted.
  if (!is_cobnut_ && now_ms - requested_ms_ > context_.settings.closed_ms)
    return fail("The slots could not be taken while the source was paused");
  // A record from an earlier master or link is written again, to learn when it is acknowledged.
  const bool looks_back =
      is_granted_ && verdict_ == ImportVerdict::kNone && phase_ == Phase::kResumed;
  const ImportVerdict verdict = looks_back ? recorded_verdict() : verdict_;
  if (verdict != verdict_) return record(verdict);
  switch (
      target_step({.record = verdict_,
                   .is_answered = verdict_ != ImportVerdict::kNone && host_.is_answered(position_),
                   .is_complete = phase_ == Phase::kComplete,
                   .is_granted = is_granted_})) {
    case TargetStep::kRecordTaken:
      return record(ImportVerdict::kTaken);
    case TargetStep::kRecordRefused:
      return record(ImportVerdict::kRefused);
    case TargetStep::kClaim:
      return claim();
    case TargetStep::kRefuse:
      link_->say("REFUSED");
      is_cobnut_ = false;  // keeps fail() from sending FAILED after REFUSED
      return fail("The keys were incomplete when the source granted the slots");
    case TargetStep::kWait:
      break;
  }
  // The source asks again over a new link. Until then the record keeps the keys.
  const std::string why = problem(now_ms);
  const bool goes_on = why.empty() || (is_granted_ && !is_cobnut_);
  return !goes_on ? fail(why) : is_granted_ ? kSoon : kLater;
}

ImportVerdict SlotImport::recorded_verdict() const {
  const auto is_taken = [this](const MigrationRecord& other) {
    return other.name == name() && other.kind == MigrationRecord::Kind::kTaken &&
           other.slots == record_.slots;
  };
  return std::ranges::any_of(host_.records(), is_taken) ? ImportVerdict::kTaken
                                                        : ImportVerdict::kNone;
}

// Stores the verdict in the migration's record. A Valkey source never grants twice, so its record
// need not say that the slots were taken.
int64_t SlotImport::record(ImportVerdict verdict) {
  // A verdict is recorded only when no more keys can come, and it is final (rules 3 and 4 of
  // migration_rules.h).
  ASSERT(phase_ >= Phase::kComplete);
  ASSERT(verdict_ == ImportVerdict::kNone);
  bool is_stored = false;
  host_.write(role_epoch_, [&] {
    if (keys_ != nullptr && !keys_->problem().empty()) verdict = ImportVerdict::kRefused;
    if (is_cobnut_) {
      record_.kind = verdict == ImportVerdict::kTaken ? MigrationRecord::Kind::kTaken
                                                      : MigrationRecord::Kind::kDropped;
    }
    is_stored = host_.store(record_);
  });
  if (!is_stored) return kSoon;
  if (verdict == ImportVerdict::kRefused && !is_cobnut_) return fail(keys_->problem());
  verdict_ = verdict;
  position_ = host_.position();
  context_.status.set_state(name(), "failover-granted");
  return kAtOnce;
}

// Claims the slots. The SlotRecord then replaces this migration's record, so a repeated grant
// changes nothing.
int64_t SlotImport::claim() {
  // The slots are claimed only after they are recorded as taken (rule 3 of migration_rules.h).
  ASSERT(verdict_ == ImportVerdict::kTaken);
  bool is_late = false;
  const auto take = [&] {
    is_late = !is_cobnut_ && owned_by(*host_.view(), record_.slots, record_.peer) != record_.slots;
    if (is_late) return;
    host_.administer(
        {ImportStep::kTake, ranges_of(record_.slots), is_cobnut_ ? record_.peer_replica_set : ""});
    host_.erase(record_);
  };
  if (!has_claimed_ && !host_.write(role_epoch_, take)) return kSoon;
  if (is_late) return fail("Slots are no longer owned by source node");
  has_claimed_ = true;
  is_granted_ = false;
  keys_.reset();
  context_.status.end(name(), MigrationStats::End::kSuccess, {});
  return is_cobnut_ ? kAtOnce : kOver;
}

int64_t SlotImport::finish() {
  const auto settle = [this] {
    host_.administer({ImportStep::kSettle, ranges_of(record_.slots), {}});
    host_.erase(record_);
  };
  return host_.write(role_epoch_, settle) ? kOver : kSoon;
}

}  // namespace cobnut::cluster
