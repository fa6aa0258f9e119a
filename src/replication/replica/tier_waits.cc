#include "replication/replica/tier_waits.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/key_access.h"
#include "command_api/request.h"
#include "executor/tier/loading.h"
#include "executor/tier/loop_reads.h"
#include "replication/replica/hidden_command.h"
#include "shard/lock_checks.h"
#include "tier/tier.h"

namespace cobnut::replication {

Status TierWaits::start() {
  return worker_.start("replica-tier", [this] { run(); });
}

void TierWaits::end_part() {
  ahead_.clear();
  current_.clear();
  ahead_until_ = 0;
  needs_loads_ = false;
}

// ---- the shards are held

// A transaction waits at most once. A value that was demoted to disk since then is read
// synchronously.
tier::Fault TierWaits::prepare(Cursor at, size_t slice_end) {
  current_.clear();
  if (at.request >= ahead_until_ && server_.tier->forced() != tier::Forced::kInPlace) {
    visit_transaction(at, [this](const Keyspace&, const Entry&) { needs_loads_ = true; });
    if (needs_loads_) read_ahead(at, slice_end);
    return tier::Fault::kNone;
  }
  tier::Fault fault = tier::Fault::kNone;
  size_t bytes = 0;
  visit_transaction(at, [&](const Keyspace&, const Entry& stub) {
    if (fault != tier::Fault::kNone || bytes >= loaded_bytes_max()) return;
    fault = current_.emplace_back(server_.tier->read_in_place(stub.stub()))->fault();
    bytes += stub.plain_size();
  });
  return fault;
}

void TierWaits::read_ahead(Cursor from, size_t slice_end) {
  const size_t end = std::min(from.request + kRequestsAheadMax, slice_end);
  const Visit add = [this](const Keyspace& home, const Entry& stub) {
    if (ahead_.bytes() < loaded_bytes_max()) ahead_.add(home, stub);
  };
  ahead_.clear();
  while (from.request < end && !ahead_.is_full()) from = visit_transaction(from, add);
  ahead_until_ = from.request;
}

// A transaction that needs more reads the rest in place, while it runs.
size_t TierWaits::loaded_bytes_max() const {
  return std::max(ReadAhead::kBytesMax, load_bytes_max(server_));
}

// Visits the stubs whose values the transaction needs. Returns where the next one begins.
TierWaits::Cursor TierWaits::visit_transaction(Cursor at, const Visit& visit) {
  bool is_open = false;
  do {
    const std::span<const Bytes> argv =
        replay_.with_original_name(part_.argv_of(part_.requests[at.request++]));
    const auto is = [&](Bytes name) { return equal_ignore_case(argv[0], name); };
    if (is("multi") || is("exec")) {
      is_open = is("multi");
    } else if (is("select") && argv.size() == 2) {
      at.db = static_cast<int>(parse_int(argv[1]).value_or(-1));
    } else if (is("echo")) {
      with_hidden_command(argv, [&](auto hidden) { visit_request(hidden, at.db, visit); });
    } else {
      visit_request(argv, at.db, visit);
    }
  } while (is_open && at.request < part_.requests.size());
  return at;
}

void TierWaits::visit_request(std::span<const Bytes> argv, int db, const Visit& visit) {
  const CommandSpec* const spec = replayed_row(argv);
  if (spec == nullptr || (spec->flags & kPubsub) || !routable(spec, argv)) return;
  for_each_access(*spec, Args(argv), db, [&](const KeyAccess& access) {
    if (!access.needs_value()) return;
    const Key key = access.key();
    const Keyspace& home = server_.shards.of(key.position).keyspace;
    if (access.db < 0 || access.db >= home.databases()) return;
    const Entry* const entry = home.reader(access.db).with_expired().find(key);
    if (entry != nullptr && entry->is_cold()) visit(home, *entry);
  });
}

void TierWaits::demote(std::span<Shard* const> held) {
  is_behind_ = !demote_applied(server_, held);
}

// ---- the wait

void TierWaits::begin_wait() {
  DEBUG_ASSERT(holds_no_shard());
  is_wait_requested_.store(true);
  worker_.wake();
}

// A replica that is behind stays so until the next slice has demoted enough.
void TierWaits::run() {
  while (worker_.wait_for_work([this] { return is_wait_requested_.exchange(false); })) {
    if (std::exchange(needs_loads_, false)) ahead_.load();
    if (is_behind_) server_.tier->writer.await_room();
    goes_on_();
  }
}

}  // namespace cobnut::replication
