// Atomic migrations of whole slots between masters: CLUSTER MIGRATESLOTS. cluster/slot_migration/
// implements it, and Cluster::slot_migrator() has the object. Any thread may call every function,
// also while it holds shards. None of them waits for a shard, the disk or the network.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/connected_socket.h"
#include "server_state/cluster_view.h"

namespace cobnut {

class Keyspace;
struct Server;

struct ExportRequest {
  std::vector<SlotRange> ranges;  // REQUIRES: first <= last < kSlots
  std::string target;             // the id of a master
};

// What a source asks of this node, by CLUSTER SYNCSLOTS.
struct ImportRequest {
  std::vector<SlotRange> ranges;  // REQUIRES: the same
  std::string source, name;
  bool resumes = false;  // the source has given the slots away already, and has lost its connection
};

struct MigrationStats {
  enum class End : uint8_t { kNotYet, kSuccess, kFailed, kCancelled };

  std::string name;  // 40 hex digits
  bool is_import = false;
  std::string slots;  // "0-99 200-200"
  std::string source, target;
  int64_t created_s = 0, updated_s = 0, acknowledged_s = 0;  // Unix time
  End end = End::kNotYet;
  std::string state;    // as CLUSTER GETSLOTMIGRATIONS shows it
  std::string message;  // why it has failed
};

class SlotMigrations {
 public:
  virtual ~SlotMigrations() = default;

  // Begins all of these migrations, or none. They count as active when it returns. The error is a
  // reply without "ERR ". It reads Cluster::view(), so the caller must not hold the mutex of the
  // bus.
  virtual Status start(const std::vector<ExportRequest>& requests) = 0;
  // Ends the migrations from this node that have not given their slots away. False: none is active.
  virtual bool cancel() = 0;

  virtual size_t active() const = 0;  // migrations from and to this node
  // The migration from this node that has ended last.
  virtual std::optional<MigrationStats> last_export() const = 0;
  virtual std::vector<MigrationStats> migrations()
      const = 0;  // active and ended ones, the newest first

  // -- as a target
  virtual Status check(const ImportRequest& request) const = 0;
  // A client's connection becomes that of the migration. Takes the descriptor.
  virtual void adopt(ConnectedSocket socket, ImportRequest request) = 0;

  // -- for commands
  // Whether commands wait for this slot, because it is being handed over.
  virtual bool is_closed(uint32_t slot) const = 0;
  virtual bool has_closed() const = 0;
  // The slots whose keys are here without belonging to this group. nullopt: there is none.
  virtual std::optional<SlotSet> hidden_slots() const = 0;
};

// SlotMigrations::hidden_slots() of the server, also outside of cluster mode. KEYS, SCAN, RANDOMKEY
// and DBSIZE pass over these slots.
class HiddenSlots {
 public:
  explicit HiddenSlots(const Server& server);
  bool any() const { return slots_.has_value(); }
  bool hides(Bytes key) const { return slots_ && (*slots_)[key_slot(key)]; }
  // -- REQUIRES: the shard of the keyspace is held
  size_t shown_keys(const Keyspace& keyspace, int db) const;
  // A key of the slot that has the n-th shown key, or nothing. REQUIRES: hides() has said true.
  std::string shown_key_near(Keyspace& keyspace, int db, size_t n) const;

 private:
  std::optional<SlotSet> slots_;
};

}  // namespace cobnut
