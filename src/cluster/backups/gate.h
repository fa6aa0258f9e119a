// What the bus and this server's replication tell each other about backups. Plain data.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/backups/rule.h"
#include "cluster/ownership/slot_record.h"

namespace cobnut::cluster {

// What replication may do. A gate takes effect when nodes.conf has all that it rests on.
struct Gate {
  uint64_t number = 0;    // rises with each gate
  bool is_ruled = false;  // false: there are no backups, and replication runs freely
  // A replica follows its master, and acknowledges the stream up to rosters of this epoch. A master
  // answers writes in this epoch. 0: the gate is closed, and the data stand still (I29).
  uint64_t epoch = 0;
  // Acknowledgements must suit both (I30): the trust that nodes.conf has, and the one it will get.
  Trust saved = Trust::kNone, wanted = Trust::kNone;
  // A replica that is not whole gives this word to its master, which writes it into the stream. The
  // replica is whole when the word comes back.
  std::string token;
  bool operator==(const Gate&) const = default;
};

// A replica, as its master sees it.
struct PeerInfo {
  NodeId id;
  bool is_linked = false;
  bool is_caught_up = false;
  int64_t late_ms = 0;  // it may lack what the master has written for so long
  uint64_t behind_bytes = 0;
};

struct CopyInfo {
  std::shared_ptr<const Roster> roster;     // the newest in the data; nullptr: there is none
  std::optional<uint64_t> offset;           // the replication offset; nothing: it is not known
  std::string tokens;                       // those that the stream has brought
  std::shared_ptr<const SlotRecord> slots;  // nullptr: the data have none
  uint64_t loads = 0;                       // how often a file or a snapshot has replaced the data
  uint64_t slot_writes_answered = 0;        // the last action::WriteSlots that is acknowledged

  uint64_t gate = 0;             // the number of the one in force
  bool is_still = false;         // it is closed, and the data will not change
  Trust offered = Trust::kNone;  // what the AOF can keep through a crash
  Trust secured = Trust::kNone;  // what the disk has of all that was acknowledged

  // -- on a master that has written `roster`
  StreamPosition roster_position = 0;
  Acknowledgements acks;
  std::vector<PeerInfo> peers;  // also without a roster
};

}  // namespace cobnut::cluster
