#include "replication/master/replicas.h"

#include <algorithm>

#include "base/assert.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::replication {
namespace {

// A pattern with this prefix accepts that a replica lacks what it does not know.
constexpr Bytes kLossyPrefix = "lossy:";

bool lists_replica(std::span<const std::string> globs, Bytes name, Bytes prefix = "") {
  return std::ranges::any_of(globs, [&](Bytes glob) {
    return glob.starts_with(prefix) && glob_match(glob.substr(prefix.size()), name);
  });
}

}  // namespace

Replicas::~Replicas() { ASSERT(links_.empty()); }

Replicas::Form Replicas::form_of(const ReplicaPeer& peer) {
  return {peer.kind, peer.backlen(), !peer.filters, peer.wants_functions, peer.refused_losses};
}

// -- a new one

// Redis 7.4 says no more about itself than Redis 7.0 does, so only the operator can tell them
// apart. The same holds for Redis 8.8 and Redis 8.0.
void Replicas::choose_dialect(ReplicaLink& link, bool by_sync) {
  const ReplicaPeer& peer = link.peer();
  if (peer.kind == ReplicaPeer::Kind::kCobnut) return;
  const bool knows_ttls = lists_replica(field_ttl_patterns_, link.name());
  const bool knows_xnack = lists_replica(xnack_patterns_, link.name());
  if (peer.wants_data_only || (by_sync && peer.port == 0)) {
    link.assume_kind(ReplicaPeer::Kind::kTool);
  } else {
    if (peer.is_unknown() && knows_ttls) link.assume_kind(ReplicaPeer::Kind::kRedis);
    if (!peer.says_version && knows_xnack) link.assume_kind(ReplicaPeer::Kind::kRedis88);
    rdb::Losses refused = rdb::kLostSuggestions;
    if (!knows_ttls && !lists_replica(field_ttl_patterns_, link.name(), kLossyPrefix))
      refused |= rdb::kLostTtls;
    if (!knows_xnack && !lists_replica(xnack_patterns_, link.name(), kLossyPrefix))
      refused |= rdb::kLostStreamState;
    link.refuse_losses(refused);
  }
  link.translate_for({.name = link.name(),
                      .knows_field_ttls = peer.knows_field_deadlines(),
                      .knows_extended_streams = peer.kind == ReplicaPeer::Kind::kRedis88,
                      .refused_losses = peer.refused_losses,
                      .counts_offsets = !by_sync,
                      .renames = renames_});
}

void Replicas::adopt(const ConnectedSocket& socket, const ReplicaPeer& peer,
                     const std::vector<std::string>& request) {
  const bool by_sync = !equal_ignore_case(request[0], "psync");
  ReplicaLink::Owner& owner = *this;
  links_.push_back(std::make_unique<ReplicaLink>(owner, peer, by_sync));
  ReplicaLink& link = *links_.back();
  if (!link.open(loop_, socket)) return links_.pop_back();
  log::info("replication", "Replica {} asks for synchronization", link.name());
  choose_dialect(link, by_sync);
  host_.on_replicas_changed();
  // It names the first byte that it lacks, and counts from 1.
  const std::optional<uint64_t> first = request.size() >= 3 ? parse_uint(request[2]) : std::nullopt;
  if (!by_sync && first.value_or(0) > 0 && go_on(link, request[1], *first - 1)) return;
  waiting_.push_back(&link);
  drop_useless_sync();
  give_snapshots();
}

// Whether the rest of the backlog is enough.
bool Replicas::go_on(ReplicaLink& link, const std::string& id, uint64_t offset) {
  const std::string& name = link.name();
  if (!history_.begins_with(id, offset)) {
    log::info("replication",
              "Partial resynchronization not accepted: Replication ID mismatch (Replica {} asked "
              "for '{}' at {}, my replication IDs are '{}' and '{}')",
              name, printable(id, 64), offset, history_.id, history_.second_id);
  } else if (!backlog_.has(offset)) {
    log::info(
        "replication",
        "Unable to partial resync with replica {} for lack of backlog (Replica request was: {})",
        name, offset);
  } else if (offset < refusals_[form_of(link.peer())].stream_end) {
    log::info("replication", "Unable to partial resync with replica {}, which would miss changes",
              name);
  } else {
    log::info("replication",
              "Partial resynchronization request from {} accepted. Sending {} bytes of backlog "
              "starting from offset {}.",
              name, backlog_.end() - offset, offset);
    counts_.partial++;
    link.go_on(history_.id, backlog_, offset);
    return true;
  }
  counts_.partial_refused++;
  return false;
}

// -- snapshots

void Replicas::give_snapshots() {
  if (sync_) {
    std::erase_if(waiting_, [&](ReplicaLink* link) {
      if (form_of(link->peer()) != sync_->form || sync_->reader.is_lost()) return false;
      counts_.full++;
      link->begin(history_.id, backlog_, sync_->reader.at(), sync_->snapshot);
      return true;
    });
    if (sync_->snapshot->state() != SyncSnapshot::State::kGrows) end_sync();
  }
  std::erase_if(waiting_, [&](ReplicaLink* link) {
    const Refusal& refusal = refusals_[form_of(link->peer())];
    if (loop_.now_ms() >= refusal.until_ms) return false;
    link->refuse(refusal.why);
    return true;
  });
  if (sync_ || requested_ || waiting_.empty()) return;
  const ReplicaPeer& first = waiting_.front()->peer();
  requested_ = form_of(first);
  host_.request_snapshot({.deadlines = first.deadlines(),
                          .backlen = first.backlen(),
                          .header = first.header(),
                          .refused_losses = first.refused_losses,
                          .with_keys = requested_->with_keys,
                          .with_functions = requested_->with_functions});
}

void Replicas::end_sync() {
  const SyncSnapshot& snapshot = *sync_->snapshot;
  const SyncSnapshot::State state = snapshot.state();
  Refusal& refusal = refusals_[sync_->form];
  if (state == SyncSnapshot::State::kWhole) refusal.pause_ms.reset();
  if (state == SyncSnapshot::State::kFailed &&
      snapshot.problem().starts_with(rdb::kRefusalOfCopy)) {
    refusal.why = snapshot.problem();
    refusal.until_ms = loop_.now_ms() + refusal.pause_ms.grow();
    log::warning("replication", "a full sync has ended: {}", refusal.why);
  }
  sync_.reset();
}

// One that has failed, or that nobody reads any more: then it need not be written to its end.
void Replicas::drop_useless_sync() {
  if (!sync_) return;
  const bool failed = sync_->snapshot->state() == SyncSnapshot::State::kFailed;
  if (failed || sync_->snapshot.use_count() == 1) end_sync();
}

void Replicas::begin_sync(std::shared_ptr<SyncSnapshot> snapshot) {
  ASSERT(requested_ && !sync_);
  const Form form = *std::exchange(requested_, std::nullopt);
  if (snapshot == nullptr) return;  // tick() asks again
  sync_.emplace(form, std::move(snapshot), backlog_);
  give_snapshots();
}

// -- all of them

void Replicas::send() {
  for (const auto& link : links_) link->send();
}

bool Replicas::are_caught_up() const {
  return std::ranges::all_of(links_, [](const auto& link) { return link->is_caught_up(); });
}

bool Replicas::is_due(ReplicaLink& link, int64_t now_us) {
  const SendPace::Step step = link.next_step(now_us);
  if (step == SendPace::Step::kBeginGathering) {
    alarm_.set(SendPace::kAlarmUs);
    counts_.spare_batches++;
  }
  return step == SendPace::Step::kSend;
}

// The spares come last, since replies wait for the others.
void Replicas::send_due(int64_t now_us) {
  for (const bool is_spare : {false, true}) {
    for (const auto& link : links_) {
      if (link->pace().is_spare() == is_spare && is_due(*link, now_us)) link->send();
    }
  }
}

bool Replicas::try_send(int64_t now_us) {
  for (const bool is_spare : {false, true}) {
    for (const auto& link : links_) {
      if (link->pace().is_spare() == is_spare && is_due(*link, now_us) && !link->try_send())
        return false;
    }
  }
  return true;
}

bool Replicas::is_any_gathering() const {
  return std::ranges::any_of(links_, [](const auto& link) { return link->pace().is_gathering(); });
}

void Replicas::set_spares(std::span<const LinkedCopy> copies) {
  for (const auto& link : links_) {
    const auto copy = std::ranges::find(copies, &link->report(), &LinkedCopy::report);
    link->pace().set_spare(alarm_.is_open() && copy != copies.end() && copy->is_spare);
  }
}

void Replicas::tick(int64_t timeout_ms, uint64_t free_disk_least) {
  constexpr int64_t kSecondMs = 1000;
  drop_useless_sync();
  give_snapshots();
  if (loop_.now_ms() - second_ms_ < kSecondMs) return;
  second_ms_ = loop_.now_ms();
  backlog_.spare_disk(free_disk_least);
  for (const auto& link : links_) link->tick(timeout_ms);
}

void Replicas::close_all(const char* why) {
  sync_.reset();
  refusals_.clear();
  for (const auto& link : links_) link->close(why);
}

void Replicas::on_closed(ReplicaLink& link) {
  if (link.was_too_slow()) counts_.too_slow++;
  if (link.has_met_loss()) refusals_[form_of(link.peer())].stream_end = backlog_.end();
  std::erase(waiting_, &link);
  std::erase_if(links_, [&](const auto& each) { return each.get() == &link; });
  host_.on_replicas_changed();
}

}  // namespace cobnut::replication
