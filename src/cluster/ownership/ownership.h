// Keeps a master's node table consistent with the SlotRecord of its replica set. It reads the
// record when this node becomes a master, and writes it after each change. README.md has the rules.
// Only the bus thread uses it.
#pragma once

#include "cluster/ownership/inquiries.h"

namespace cobnut::cluster {

class Ownership {
 public:
  // Reads the record at the start. Call it before slots are opened for the keys that were loaded.
  void start(BusContext& bus, bool is_snapshot);
  void take(BusContext& bus, Node& sender, const Inquiry& inquiry) {
    if (is_master_) inquiries_.take(bus, sender, inquiry);
  }
  // Call it after each tick and each change of the state, after Backups::advance().
  void advance(BusContext& bus);

 private:
  enum class Origin : uint8_t { kStart, kSnapshot, kPromotion };  // where a master got its data

  void read_record(BusContext& bus, Origin origin);
  void check_record(BusContext& bus);
  void follow_open_slots(BusContext& bus);
  void release_disowned_slots(BusContext& bus);
  void take_wanted_epoch(BusContext& bus);
  void write_record(BusContext& bus);

  Inquiries inquiries_;
  bool is_master_ = false;
  bool is_checked_ = false;  // the record was compared with the table, when this master first led
  // The record is not from a log snapshot, and no later master has led without updating it.
  bool is_current_ = false;
  // This master has started from a log that has every acknowledged write (appendfsync always).
  bool is_from_synced_log_ = false;
  uint64_t table_version_ = 0, record_version_ = 0;  // the versions at the last comparison
  // The number of the write that must be acknowledged before this master takes a new epoch.
  std::optional<uint64_t> epoch_write_;
};

}  // namespace cobnut::cluster
