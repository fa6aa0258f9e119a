// Repeats on this replica what its master has sent, one slice after another (slice_plan.h). A slice
// holds all its shards from its first request to its last. So a client sees the changes in the
// master's order, and each transaction as a whole or not at all.
//
// A loop runs short slices while their shards are free. If one is busy, a job waits for the shards
// of a long slice. The replication thread runs a few commands with one key each by itself, which
// saves it and a loop a wake-up.
//
// Each command is applied, or is known to change no data, or counts as a failure. A command
// whose cold value cannot be read is none of these: the replica stops before it (tier_waits.h).
//
// These commands ignore expiry: a replica deletes a key only when its master says so. Their changes
// go to the AOF, to notifications and to client tracking, as those of clients do. INFO counts
// them with the commands of clients.
//
// Owner: the replication thread. It and the loops hand the part to each other.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "command_api/changes/effects.h"
#include "executor/replay.h"
#include "executor/slot_purge.h"
#include "replication/replica/incoming_stream.h"
#include "replication/replica/slice_plan.h"
#include "server_state/server.h"
#include "shard/shard_lock.h"

namespace cobnut::replication {

class TierWaits;

class Applier final : private MultiShardJob {
 public:
  // Called on `home` when a part has been applied: its bytes up to that offset. They are fewer than
  // the part had if the role has changed meanwhile.
  using Done = std::function<void(Bytes bytes, int64_t end)>;
  Applier(Server& server, Mailbox& home, Done done);
  ~Applier() override;
  Status start();  // before the first part

  bool is_idle() const { return idle_; }
  // It stops as soon as the server's role epoch differs from `role_epoch`.
  // REQUIRES: is_idle().
  void apply(StreamPart part, uint64_t role_epoch);
  // The offset after the last request that was applied. Exact while all shards are held.
  int64_t offset() const { return offset_.load(); }
  int database() const { return db_; }  // selected at that offset. REQUIRES: the same
  // The next part begins at this offset, in this database. REQUIRES: all shards are held, or
  // is_idle().
  void begin(int64_t offset, int db);
  // The same for a server that was a master. Its successor begins with a SELECT. REQUIRES:
  // is_idle().
  void set_offset(int64_t offset) { offset_.store(offset); }
  // Sets the replication id that the checkpoints in the AOF name. REQUIRES: is_idle().
  void set_history(const std::string& id) { history_ = id; }

  uint64_t failures() const { return failures_.load(); }
  bool has_diverged() const { return has_diverged_.load(); }  // a command has failed since begin()
  // Why the rest of the part cannot be applied. offset() is that before it.
  struct Problem {
    enum class Remedy : uint8_t {
      kOperator,  // there is no such database here
      kRetry,     // a cold value cannot be read now
      kFullSync,  // it is lost
    };
    std::string text;
    Remedy remedy = Remedy::kOperator;
  };
  const std::optional<Problem>& problem() const { return problem_; }  // REQUIRES: is_idle()
  // Whether the stream comes from Valkey, perhaps through other replicas. It stays so after a
  // promotion, since the backlog still has those commands.
  void set_speaks_valkey(bool speaks) { speaks_valkey_.store(speaks); }
  bool speaks_valkey() const { return speaks_valkey_.load(); }

 private:
  // Requests of a slice. The shards of a short one stay in the cache until they are unlocked. A job
  // has had to wait, so it takes more.
  static constexpr size_t kSliceRequests = 64, kJobRequests = 1024;
  // After this time clients get their turn. A slice with many shards has longer, since locking them
  // takes time too.
  static constexpr int64_t kSliceUs = 200, kSliceUsPerShard = 1;
  static constexpr size_t kToldMax = 10;  // how many failures of one part are logged

  // Bytes of a part that needs no job: about 38 SETs of 64 bytes.
  static constexpr size_t kShortBytesMax = 4096;

  // In the run queue of the replication thread, so that apply() never calls `done` itself.
  struct InlineRun final : Runnable {
    explicit InlineRun(Applier& owner) : applier(owner) {}
    void run(Mailbox&) override { applier.run_inline(); }
    Applier& applier;
  };

  struct LoopRun final : Runnable {
    explicit LoopRun(Applier& owner) : applier(owner) {}
    void run(Mailbox& me) override { applier.run_on_loop(me); }
    Applier& applier;
  };

  bool is_short();
  void run_inline();
  bool try_slice_here();
  void deliver() override;
  void discard() override {}
  void run_on_loop(Mailbox& me);
  bool try_slice(Mailbox& me);
  void submit_slice(Mailbox& me);
  void list_locks();
  void execute(Mailbox& me) override;
  void finished(Mailbox& me) override;
  bool is_over() const;
  bool awaits_tier() const;
  void end_part();
  void apply_slice();
  void run_slice(Effects* effects);
  bool has_values();
  void take(std::span<const Bytes> argv, Effects* effects);
  bool finish_purge(Effects* effects, int64_t until_us);
  void repeat(std::span<const Bytes> argv, Effects* effects, bool gives_map_ttl = false);
  void failed(std::span<const Bytes> argv, Bytes reply);
  void count(std::span<const Bytes> argv, uint64_t ns);

  Server& server_;
  Mailbox& home_;
  const Done done_;
  bool idle_ = true;  // replication thread
  InlineRun inline_run_{*this};
  LoopRun loop_run_{*this};

  // the thread that has the part
  Replay replay_;
  std::atomic<bool> speaks_valkey_{false};
  StreamPart part_;
  SlicePlan plan_;
  size_t next_ = 0;  // an index into part_.requests
  int db_ = 0;       // the master's selected database
  bool in_transaction_ = false;
  bool gives_map_ttl_ = false;      // the next request sets the TTL of a map
  std::optional<SlotPurge> purge_;  // request next_ is a purge that has begun
  uint64_t role_epoch_ = 0;
  uint64_t uncounted_errors_ = 0;
  std::string error_code_;  // empty: the last request has not failed
  std::vector<std::string> told_;
  std::optional<Problem> problem_;
  bool is_torn_ = false;  // a transaction or a script has stopped halfway, for lack of a value
  std::string history_;
  std::unique_ptr<TierWaits> tier_;  // nullptr: the server has no tier

  // any thread reads
  std::atomic<int64_t> offset_{0};
  std::atomic<uint64_t> failures_{0};
  std::atomic<bool> has_diverged_{false};
};

}  // namespace cobnut::replication
