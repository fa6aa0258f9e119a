// Applies the master's commands on this replica. It gets a part of the stream (StreamPart), and
// runs it in slices, which are runs of whole transactions (slice_plan.h). A slice holds all its
// shards from its first request to its last. So clients see the changes in the master's order, and
// see each transaction completely or not at all.
//
// An event loop runs short slices while their shards are free. If a shard is busy, a job queues for
// the shards of a longer slice. The replication thread applies a few single-key commands itself,
// which saves a wake-up of both threads.
//
// Each command is applied, or is known to change no data, or is counted as skipped
// (skipped_commands.h) or as a failure. The exception
// is a command whose cold value cannot be read from the tier. The replica stops before that command
// (tier_waits.h).
//
// These commands ignore TTLs, because a replica deletes a key only when its master says so. Their
// changes reach the AOF, keyspace notifications and client tracking like those of clients. INFO
// counts them together with the commands of clients.
//
// Owner: the replication thread. While a part is applied, it passes between that thread and the
// event loops.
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
#include "persist/snapshot/skipped_commands.h"
#include "replication/replica/incoming_stream.h"
#include "replication/replica/slice_plan.h"
#include "server_state/server.h"
#include "shard/shard_lock.h"

namespace cobnut::replication {

class TierWaits;

class Applier final : private MultiShardJob {
 public:
  // Called on the thread of `home` after a part was applied, with the applied bytes and the offset
  // after them. If the role changed meanwhile, they may be only a prefix of the part.
  using Done = std::function<void(Bytes bytes, int64_t end)>;
  Applier(Server& server, Mailbox& home, Done done);
  ~Applier() override;
  // Starts the thread that waits for the tier, if there is one. Call it before the first apply().
  Status start();

  bool is_idle() const { return idle_; }
  // Starts to apply `part`. Stops early as soon as the server's role epoch differs from
  // `role_epoch`.
  // REQUIRES: is_idle().
  void apply(StreamPart part, uint64_t role_epoch);
  // Returns the offset after the last applied request. It is exact while all shards are held.
  int64_t offset() const { return offset_.load(); }
  // Returns the database that the master has selected at offset(). REQUIRES: all shards are held.
  int database() const { return db_; }
  // Sets the offset and the database at which the next part begins.
  // REQUIRES: all shards are held, or is_idle().
  void begin(int64_t offset, int db);
  // Sets the offset when a master becomes a replica. No database is needed, because the new
  // master's stream begins with a SELECT.
  // REQUIRES: is_idle().
  void set_offset(int64_t offset) { offset_.store(offset); }
  // Sets the replication id that is written into the AOF's checkpoints. REQUIRES: is_idle().
  void set_history(const std::string& id) { history_ = id; }

  uint64_t failures() const { return failures_.load(); }
  uint64_t doubts() const { return doubts_.load(); }  // as ReplicationStats::doubtful_commands
  // Returns whether a command of the master has failed or was doubtful since begin().
  bool has_diverged() const { return has_diverged_.load(); }
  void forget_divergence() { has_diverged_.store(false); }
  // The reason why the rest of a part cannot be applied. offset() stays before the failed request.
  struct Problem {
    enum class Remedy : uint8_t {
      kOperator,  // an operator must act, because the selected database does not exist here
      kRetry,     // a cold value cannot be read now, but a retry may succeed
      kFullSync,  // a cold value is lost, so a full sync is needed
    };
    std::string text;
    Remedy remedy = Remedy::kOperator;
  };
  // Returns why the last part stopped early, if a Problem did that. REQUIRES: is_idle().
  const std::optional<Problem>& problem() const { return problem_; }
  // Sets whether the stream originates from Valkey, perhaps through other replicas. The flag
  // survives a promotion, because the backlog still holds Valkey's commands.
  void set_speaks_valkey(bool speaks) { speaks_valkey_.store(speaks); }
  bool speaks_valkey() const { return speaks_valkey_.load(); }

 private:
  // Number of requests in a slice. A slice that runs at once is short, so that its shards stay in
  // the CPU cache until they are unlocked. A job has had to wait for its shards, so it takes more.
  static constexpr size_t kSliceRequests = 64, kJobRequests = 1024;
  // Time limit of a slice, after which clients get the shards. A slice with many shards gets more
  // time, because locking them takes time too.
  static constexpr int64_t kSliceUs = 200, kSliceUsPerShard = 1;
  static constexpr size_t kToldMax = 10;  // maximum number of failures logged for one part

  // Limits of a part that the replication thread applies itself.
  static constexpr size_t kShortRequestsMax = 128, kShortBytesMax = 128 << 10;

  // Applies a short part from the replication thread's run queue, so that apply() never calls
  // `done` directly.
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
  void skip(Bytes command, const SkippedCommand& skipped, Effects* effects);
  void failed(std::span<const Bytes> argv, Bytes reply);
  void note_doubt(Bytes command);
  void count(std::span<const Bytes> argv, uint64_t ns);

  Server& server_;
  Mailbox& home_;
  const Done done_;
  bool idle_ = true;  // Whether no part is being applied. Only the replication thread uses it.
  InlineRun inline_run_{*this};
  LoopRun loop_run_{*this};

  // -- Fields of the thread that is applying the part
  Replay replay_;
  std::atomic<bool> speaks_valkey_{false};
  StreamPart part_;
  SlicePlan plan_;
  size_t next_ = 0;  // index of the next request in part_.requests
  int db_ = 0;       // the database that the master has selected
  bool in_transaction_ = false;
  bool gives_map_ttl_ = false;      // whether the next request gives a key the TTL of its map
  std::optional<SlotPurge> purge_;  // the slot purge in progress, if request `next_` is one
  uint64_t role_epoch_ = 0;
  uint64_t uncounted_errors_ = 0;
  std::string error_code_;  // error code of the last request, or empty if it succeeded
  std::vector<std::string> told_;
  bool has_skipped_ = false;        // whether skip-unsupported-keys has ever left out a command
  std::string first_skipped_name_;  // the name of the first such command, until it is logged
  std::optional<Problem> problem_;
  // Whether a transaction or script stopped halfway because a cold value could not be read.
  bool is_torn_ = false;
  std::string history_;
  std::unique_ptr<TierWaits> tier_;  // waits for the tier's disk, or null if the server has no tier

  // -- Fields that any thread may read
  std::atomic<int64_t> offset_{0};
  std::atomic<uint64_t> failures_{0}, doubts_{0};
  std::atomic<bool> has_diverged_{false};
};

}  // namespace cobnut::replication
