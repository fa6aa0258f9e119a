// Keeps a master's table and its group's SlotRecord in step. It reads the record when this node
// becomes a master, and writes it after each change. README.md has the rules. The bus thread.
#pragma once

#include "cluster/ownership/inquiries.h"

namespace cobnut::cluster {

class Ownership {
 public:
  void start(BusContext& bus, bool is_snapshot);  // before the keys that were loaded open any slot
  void take(BusContext& bus, Node& sender, const Inquiry& inquiry) {
    if (is_master_) inquiries_.take(bus, sender, inquiry);
  }
  // After each tick and each change, when the rules of backups have had their turn.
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
  bool is_current_ = false;  // no master has led this group since the record was written
  bool is_from_synced_log_ = false;
  uint64_t table_version_ = 0, record_version_ = 0;  // as they were last compared
  std::optional<uint64_t> epoch_write_;              // proves this master's right to a new epoch
};

}  // namespace cobnut::cluster
