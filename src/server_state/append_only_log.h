// What commands and the executor need of the AOF ("appendonly yes"). persist/ implements it.
//
// A position is a number of bytes that went into the log since the process began. With appendfsync
// always each shard knows the position of its last change. A reply depends on the highest one of
// the shards that were held for it, and leaves when the disk has all up to there (reply_gate.h).
// With the other policies, the reply to a write leaves when the kernel has its change (W10). So it
// does for a map with appendfsync everysec on a server with always.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "base/result.h"

namespace cobnut {

class MapTable;
struct Options;
enum class DiskUse : uint8_t;

class AppendOnlyLog {
 public:
  virtual ~AppendOnlyLog() = default;

  // -- any thread
  virtual uint64_t appended() const = 0;  // the position after the last change
  virtual uint64_t waiting() const = 0;   // bytes of changes that are not written yet
  virtual void sync_soon() = 0;           // whatever appendfsync says: WAITAOF
  // Both write the changes that wait, on the calling thread, and sync nothing. try_write() does not
  // wait for another thread that writes. Server::positions_moved() is called when that has ended.
  virtual void try_write() = 0;
  virtual void write_now() = 0;
  // BGREWRITEAOF: writes all keys once more, and drops the files from before. False: that is going
  // on already, and another one follows it. With appendonly no, it writes a log of the keys once.
  virtual bool begin_compaction() = 0;
  // DEBUG LOG-COMPACT: a compaction as the server begins it by itself, which copies little.
  virtual void begin_generational_compaction() = 0;
  // DEBUG LOG-STEP: one step of a compaction, as on a disk that has room for so many bytes.
  virtual void begin_compaction_step(uint64_t bytes) = 0;
  virtual void set_file_bytes(uint64_t bytes) = 0;  // DEBUG LOG-FILE-SIZE
  // False: it began beside keys that it does not hold yet. A start would not find them.
  virtual bool is_whole() const = 0;
  // Why such a write may not run now: an error reply. Empty: it may.
  virtual std::string refusal(DiskUse use) const = 0;
  // Bytes that may follow appended() before they take the room of deletions.
  virtual uint64_t room_for_changes() const = 0;

  // BACKUP: a copy of all that the log holds now, in the directory backups/NAME of `dir`. `done` is
  // called once, on another thread, when the copy is on disk or has failed.
  using Done = std::function<void(const Status&)>;
  virtual void back_up(const std::string& name, Done done) = 0;

  // -- REQUIRES: all shards are held. follow() needs that only if appendonly or appendfsync
  // changes.
  virtual Status follow(const Options& before, const Options& after) = 0;  // CONFIG SET
  virtual Status settle() = 0;  // waits until the disk has all changes
  // The maps have changed while the log is on, perhaps in their persistence.
  virtual void follow_maps(const MapTable& before, const MapTable& after) = 0;
  // DEBUG LOADAOF: syncs the log, drops all keys and side data, and reads them from the log. If the
  // log is damaged, they stay as they are. REQUIRES: nobody records what changes.
  virtual Status reload() = 0;
  // DEBUG LOG-VERIFY: whether the files have each key at its location, and with its value.
  virtual Status verify() = 0;
  // A replica has taken over all keys of its master: the log begins anew beside them. Until its
  // first compaction has ended, a start brings back the keys from before.
  virtual Status begin_anew() = 0;
};

// The state of the AOF that INFO and the command path read. Any thread.
struct AppendOnlyLogState {
  AppendOnlyLog* log = nullptr;                // fixed before the loops start; nullptr in tests
  std::atomic<bool> on{false};                 // appendonly
  std::atomic<bool> gates_replies{false};      // replies wait for the disk: appendfsync always
  std::atomic<bool> has_everysec_maps{false};  // The server's appendfsync is stronger than theirs.
  std::atomic<uint64_t> durable{0};            // the position up to which all is on disk

  // The disk has failed, and what it has is not known. Until all keys are written once more,
  // replies that would wait become errors, and commands that write are refused.
  std::atomic<bool> failed{false};

  // A restart would not bring all keys back, because a map has no persistence or has just got it.
  // So the log gets no checkpoint.
  std::atomic<bool> lacks_keys{false};

  // Whether a client has to wait for this position.
  bool must_wait(uint64_t position) const {
    return gates_replies.load() && position > durable.load();
  }

  // Whether replies to writes wait for the kernel (W10). A wait for the disk includes that, but
  // some maps may skip it.
  bool gates_writes() const {
    return on.load() && (!gates_replies.load() || has_everysec_maps.load()) && log != nullptr;
  }
  // True: the kernel has the changes up to this position, or the log is off. It writes them if it
  // can do so at once.
  bool hand_to_kernel(uint64_t position) const {
    if (!on.load() || position <= in_kernel.load()) return true;
    log->try_write();
    return position <= in_kernel.load();
  }

  // The position up to which all is written. It is UINT64_MAX while the log is off, and while its
  // disk is full or broken. Loops write it in each turn, so it begins another cache line.
  alignas(64) std::atomic<uint64_t> in_kernel{UINT64_MAX};
  std::atomic<bool> write_ok{true};  // the last write or sync has succeeded
  std::atomic<uint64_t> bytes{0};    // the size of all files
  // The live data as the last compaction saw them: in the log, and at that time in memory.
  std::atomic<uint64_t> base_bytes{0}, base_entry_bytes{0};
  std::atomic<uint64_t> files{0}, kept_files{0};  // kept_files counts only N.kept
  std::atomic<uint64_t> written{0};               // bytes, since the start
  std::atomic<uint64_t> slow_syncs{0};            // syncs that took more than a second
  // The part of `written` that compactions have copied, and its value when the last one began.
  std::atomic<uint64_t> copied{0}, copied_before{0};
  std::atomic<bool> compaction_runs{false};
  std::atomic<bool> compaction_scheduled{false};
  std::atomic<bool> compaction_ok{true};       // the last one
  std::atomic<uint64_t> compactions{0};        // only successful ones
  std::atomic<int64_t> compaction_began_s{0};  // Unix time
  std::atomic<int64_t> compaction_took_s{-1};  // the last one; -1: there was none
  // The reserve of the disk has stopped a snapshot. The compactor resets this (G12).
  mutable std::atomic<bool> snapshot_lacked_room{false};
  // Writers have waited for room on the disk since this monotonic time (W13). 0: they do not.
  std::atomic<int64_t> holds_since_ms{0};

  bool holds_writers() const { return holds_since_ms.load() != 0; }
};

}  // namespace cobnut
