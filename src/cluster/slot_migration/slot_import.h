// SlotImport runs one slot migration at its target. README.md describes the protocol, and
// migration_rules.h has the rules for handing the slots over. If it fails, its record stays, and
// MigrationManager drops the keys. Only the slot migrator's thread uses it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cluster/slot_migration/migration_rules.h"
#include "cluster/slot_migration/slot_migration.h"

namespace cobnut::cluster {

class SlotImport final : public SlotMigration {
 public:
  // `resumes` says that the source has already given the slots away, and has connected again to
  // grant them.
  SlotImport(MigrationContext& context, MigrationRecord record, bool resumes,
             std::unique_ptr<MigrationLink> link);

  bool is_import() const override { return true; }
  int64_t step(int64_t now_ms) override;

 private:
  enum class Phase : uint8_t {
    kClearing,   // older keys of the slots are dropped
    kSnapshot,   // the source sends the existing keys
    kStreaming,  // the source sends only changes
    kComplete,   // the source has closed the slots, and all changes have arrived
    kResumed,    // the source has reconnected only to grant the slots, and sends no keys
  };

  void introduce();
  int64_t advance(int64_t now_ms);
  int64_t fail(const std::string& message);
  std::string problem(int64_t now_ms);

  // -- the keys
  int64_t clear();
  int64_t receive(int64_t now_ms);
  Status store_slice(const MigrationHost::Slice& slice);
  void report_progress();
  Status take_step(const std::string& step, std::span<const Bytes> argv);
  Status take_pause();

  // -- the slots
  int64_t decide(int64_t now_ms);
  ImportVerdict recorded_verdict() const;
  int64_t record(ImportVerdict verdict);
  int64_t claim();
  int64_t finish();

  Phase phase_;
  std::unique_ptr<KeyReceiver> keys_;
  int64_t checked_ms_ = 0, acknowledged_ms_ = 0, requested_ms_ = 0;
  uint64_t reported_ = 0;  // the offset in the link's input up to which STORED was sent

  // -- what the source has said
  bool is_cobnut_;
  // The source has sent its first ACK. Before that, Valkey reads nothing but the reply to
  // ESTABLISH.
  bool is_acknowledged_ = false;
  bool owes_pause_request_ = false;
  std::optional<uint64_t> counts_from_;  // the offset in the link's input from which STORED counts
  bool is_granted_ = false;              // a grant has come, and the slots are not claimed yet
  bool is_released_ = false;

  ImportVerdict verdict_ = ImportVerdict::kNone;  // the verdict that this master has recorded
  uint64_t position_ = 0;                         // the stream position after the verdict's record
  bool has_claimed_ = false;
};

}  // namespace cobnut::cluster
