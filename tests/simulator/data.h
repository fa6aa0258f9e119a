// The data of a simulated machine as a log of changes, and the judge of what clients were told. A
// position in the stream is a number of changes.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/backups/rule.h"
#include "cluster/ownership/slot_record.h"
#include "cluster/slot_migration/migration_record.h"

namespace cobnut::cluster {

// Clients use two keys in each of 16 slots, so that MIGRATE can leave a slot half moved.
constexpr size_t kSimulatedKeys = 32;
constexpr uint16_t slot_of_key(size_t key) { return key / 2 * (kSlots / (kSimulatedKeys / 2)); }

// In a cluster with a store, the second key of each slot has a row. Half of these are written
// through, and the others behind.
constexpr bool is_stored(size_t key) { return key % 2 == 1; }
constexpr bool is_written_through(size_t key) { return key % 4 == 3; }

// A key holds the list of all writes to it. This is the number of that list; 0: the key is absent.
using Value = uint32_t;

struct SimulatedEntry {
  Value value = 0;
  uint64_t number = 0;  // number of the change that made this entry
  bool is_aside = false;
  bool operator==(const SimulatedEntry&) const = default;
};
using SimulatedOutbox = std::map<size_t, SimulatedEntry>;  // by key

// The replica set records other than the roster.
struct SimulatedRecords {
  std::string tokens;
  std::shared_ptr<const SlotRecord> slots;
  std::map<std::string, MigrationRecord> migrations;
};

// A write or a replica set record, with what the data hold after it.
struct Change {
  uint64_t number = 0;  // no other has it, so it also stands for all changes before it
  int64_t written_ms = 0;
  bool has_plain_writes = false;  // the data hold writes of the client that a Ledger judges
  std::array<Value, kSimulatedKeys> keys{};
  std::shared_ptr<const Roster> roster;
  StreamPosition roster_position = 0;
  std::shared_ptr<const SimulatedRecords> records;  // never nullptr
  std::shared_ptr<const SimulatedOutbox> outbox;    // never nullptr

  bool has_keys() const { return has_plain_writes || keys != decltype(keys){}; }
};
using Changes = std::vector<Change>;

enum class Durability : uint8_t { kNoLog, kEverysec, kAlways };

// How a process ends.
enum class Death : uint8_t {
  kShutdown,   // its disk gets all
  kCrash,      // what was not synced may be gone
  kWipedData,  // only nodes.conf is left
  kOldLog,     // the operator restores a log snapshot, beside the present nodes.conf
};

// The answered writes of one replica set. They must all be in one line of changes.
class Ledger {
 public:
  uint64_t answers() const { return answers_; }
  uint64_t losses() const { return losses_; }

  // A master with this log has answered the write at `position`. That may be late: its successor
  // may have answered more by now.
  void take_answer(const Changes& log, StreamPosition position) {
    answers_++;
    const size_t common = std::min<size_t>(position, line_.size());
    if (common > 0 && line_[common - 1] != log[common - 1].number) {
      losses_++;
      line_.clear();
    }
    while (line_.size() < position) line_.push_back(log[line_.size()].number);
  }
  bool is_in(const Changes& log) const {
    return line_.empty() ||
           (log.size() >= line_.size() && log[line_.size() - 1].number == line_.back());
  }

 private:
  std::vector<uint64_t> line_;
  uint64_t answers_ = 0, losses_ = 0;
};

}  // namespace cobnut::cluster
