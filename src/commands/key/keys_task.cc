#include "commands/key/keys_task.h"

#include <atomic>
#include <deque>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>

#include "base/errors.h"
#include "command_api/scan_arguments.h"
#include "executor/admission/client_memory.h"
#include "executor/locks/shard_guard.h"
#include "executor/tasks/task.h"
#include "keyspace/maps/shard_maps.h"
#include "memory/reservation.h"
#include "server_state/slot_migrations.h"

namespace cobnut {
namespace {

// Each write pays for each task that listens. A task beyond this number does not yield.
constexpr size_t kKeysTasksMax = 16;
std::atomic<size_t> keys_tasks{0};
// Bytes for the names that the walks of one task must pass over. Each shard has an equal share.
constexpr size_t kSettledBytesMax = 8 << 20;

struct KeysQuery {
  int db;
  ScanPattern pattern;
  HiddenSlots hidden;
  size_t settled_bytes_max;  // the share of one shard
  size_t reply_bytes_max;
};

// Lists the matching keys that a shard had when this object was made.
// Owner: the thread that holds the shard.
class ShardListing final : private MutationListener {
 public:
  // It adds the size of what it lists outside of step() to `early_bytes`.
  ShardListing(Shard& shard, const KeysQuery& query, std::atomic<size_t>& early_bytes)
      : shard_(shard),
        query_(query),
        early_bytes_(early_bytes),
        began_ms_(shard.keyspace.now_ms()),
        from_(Position{shard.keyspace.first_slot()} << kHashBits) {
    early_.set_limit(query.reply_bytes_max);
    early_.open(nullptr);
    shard_.keyspace.add_listener(this);
  }

  size_t shard() const { return shard_.lock.id(); }
  // Appends the keys of the table's next segment to `to`, as bulk strings. Returns false if the
  // walk has ended. It ends early if the reply cannot be completed.
  bool step(Output& to) {
    if (to.is_cut() || early_.is_cut()) from_.reset();
    if (!from_) return false;
    from_ = shard_.keyspace.visit_segment(query_.db, *from_, [&](Found found) {
      const Bytes name = found->key();
      if (matches(name) && (settled_.empty() || !settled_.contains(std::string(name))))
        list_if_alive(*found.entry, to);
    });
    if (*from_ == 0) from_.reset();
    return from_.has_value();
  }
  // Appends the remaining keys to `all`, and returns the number of all keys. Call it once, last.
  size_t end(Output& all) {
    while (step(all)) continue;
    shard_.keyspace.remove_listener(this);
    early_.close();
    early_bytes_.fetch_sub(counted_early_bytes_, std::memory_order_relaxed);
    all.close();
    all.take(early_);
    all.open(nullptr);
    return count_;
  }

 private:
  void before_change(int db, const Key& key, const Entry* entry, ChangedBy) override {
    if (entry != nullptr && settle(db, key)) list_if_alive(*entry, early_);
  }
  void on_insert(int db, const Key& key) override { settle(db, key); }
  void on_flush(int db) override {
    if (db == query_.db) walk_to_end();
  }
  void on_swap(int db_a, int db_b) override {
    if (db_a == query_.db || db_b == query_.db) walk_to_end();
  }

  bool matches(Bytes name) const {
    return query_.pattern.takes(name) && !query_.hidden.hides(name);
  }
  // Makes the walk pass over a key. Returns false if it would not have listed the key anyway.
  bool settle(int db, const Key& key) {
    constexpr size_t kNodeBytes = 64;  // a node of the set with its string, and a bucket
    const bool is_ahead = db == query_.db && from_ && key.position >= *from_;
    if (!is_ahead || !matches(key.bytes) || !settled_.emplace(key.bytes).second) return false;
    settled_bytes_ += kNodeBytes + key.bytes.size();
    if (settled_bytes_ > query_.settled_bytes_max) walk_to_end();
    return true;
  }
  // This may happen in all shards at once. So the size of all parts together decides how much
  // memory they must leave, however short this part is.
  void walk_to_end() {
    for (bool has_more = true; has_more;) {
      has_more = step(early_);
      const size_t before = std::exchange(counted_early_bytes_, early_.written());
      const size_t added = counted_early_bytes_ - before;
      const size_t of_all = early_bytes_.fetch_add(added, std::memory_order_relaxed);
      if (!MemoryReservation(of_all).take(added)) early_.cut();
    }
  }
  void list_if_alive(const Entry& entry, Output& to) {
    if (entry.has_expiry() && entry.expiry_ms() < began_ms_) return;
    if (entry.map() != kNoMap &&
        shard_.keyspace.maps().idle_deadline_ms(query_.db, entry) < began_ms_)
      return;
    Reply(to, 2).bulk(entry.key());
    count_++;
  }

  Shard& shard_;
  const KeysQuery& query_;
  std::atomic<size_t>& early_bytes_;
  const int64_t began_ms_;        // Unix time
  std::optional<Position> from_;  // where the walk goes on; empty after its end
  std::unordered_set<std::string, KeyedHash> settled_;
  size_t settled_bytes_ = 0;
  Output early_;  // the keys that were listed because a change came before the walk
  size_t counted_early_bytes_ = 0;
  size_t count_ = 0;
};

class KeysTask final : public Task {
 public:
  KeysTask(Context& cx, Args args) : Task(cx, args, {}) {}

 private:
  void perform(Reply& reply) override {
    names_.open(nullptr);
    const bool is_sliced = keys_tasks.fetch_add(1) < kKeysTasksMax;
    with_lock(server.shards.all(), [&](Effects*) {
      begin();
      while (!is_sliced && !listings_.empty()) end_first_listing();
    });
    session().reply_needs.add_positions(step_positions());
    while (!listings_.empty()) {
      yield_if_slice_over();
      const std::span<Shard* const> shard = server.shards.all().subspan(listings_[0].shard(), 1);
      const auto walk = [this](Effects*) { walk_first_listing(); };
      if (!try_with_shards(server, shard, walk, {.keeps_slack = true})) with_lock(shard, walk);
    }
    keys_tasks.fetch_sub(1);
    names_.close();
    reply.array(count_);
    reply.output().close();
    reply.output().take(names_);
    reply.output().open(nullptr);
  }

  // The command takes effect when it begins to listen. Nothing stops it after that, because it must
  // remove its listeners.
  bool is_admitted() override {
    if (!listings_.empty()) return true;
    if (!server.lifecycle.has_data()) fail(std::string(err::kLoadingData));
    return Task::is_admitted();
  }
  void fail(std::string error) override {
    if (listings_.empty()) Task::fail(std::move(error));
  }

  size_t collected_bytes() const override {
    return names_.written() + early_bytes_.load(std::memory_order_relaxed);
  }

  void begin() {
    query_ = {.db = client.db,
              .pattern = {request().args[1]},
              .hidden = HiddenSlots(server),
              .settled_bytes_max = kSettledBytesMax / server.shards.size(),
              .reply_bytes_max = reply_bytes_max(session(), server.options.current())};
    names_.set_limit(query_->reply_bytes_max);
    for (Shard* shard : server.shards) {
      if (shard->keyspace.size(client.db) != 0)
        listings_.emplace_back(*shard, *query_, early_bytes_);
    }
  }
  void walk_first_listing() {
    if (session().info().is_killed()) names_.cut(Output::Cut::kOverLimit);
    while (listings_.front().step(names_)) {
      if (is_slice_over()) return;
    }
    end_first_listing();
  }
  void end_first_listing() {
    count_ += listings_.front().end(names_);
    listings_.pop_front();
    if (names_.bytes() > query_->reply_bytes_max) names_.cut(Output::Cut::kOverLimit);
  }

  std::optional<KeysQuery> query_;
  std::atomic<size_t> early_bytes_{0};  // written by any thread that holds a shard
  std::deque<ShardListing> listings_;   // one for each shard that is not done
  Output names_;
  size_t count_ = 0;
};

}  // namespace

void start_keys_task(const Context& cx, Args args, Session& session) {
  Context at_home = cx;
  at_home.session = &session;
  ASSERT(Task::can_yield(at_home));
  (new KeysTask(at_home, args))->start();
}

}  // namespace cobnut
