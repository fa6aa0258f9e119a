// SlotExport runs one slot migration at its source. README.md describes the protocol, and
// migration_rules.h has the rules for handing the slots over. Only the slot migrator's thread uses
// it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cluster/slot_migration/slot_migration.h"

namespace cobnut::cluster {

class SlotExport final : public SlotMigration {
 public:
  // `is_given` says that the replica set has already stored this record, under an earlier master or
  // before a restart. The migration then resumes with granting the slots.
  SlotExport(MigrationContext& context, MigrationRecord record, bool is_given);
  ~SlotExport() override { open_slots(); }

  bool is_import() const override { return false; }
  int64_t step(int64_t now_ms) override;

 private:
  enum class Phase : uint8_t {
    kConnecting,
    kSnapshot,   // the existing keys are being sent
    kStreaming,  // only changes are sent
    kClosed,     // commands for the slots wait, and the last change has been sent
    kGiven,      // the target may take the slots
    // The target has taken the slots. It is told RELEASED when they can never be granted again.
    kLeft,
  };

  void set_phase(Phase phase, Bytes state);
  int64_t end(MigrationStats::End how, const std::string& message = {});

  // -- the link
  void connect(const NodeView& target, int64_t now_ms);
  void introduce();
  void read(int64_t now_ms);
  void take_capability(Bytes arg);
  void take_step(std::span<const Bytes> argv, int64_t now_ms);
  std::string link_problem(int64_t now_ms) const;

  // -- before the slots are given
  int64_t send(const ClusterView& view, int64_t now_ms);
  bool serves_all() const;
  int64_t send_keys(const NodeView& target, int64_t now_ms);
  bool close_slots();
  void open_slots();
  int64_t await_request(int64_t now_ms);

  // -- after the slots are given
  bool store(MigrationRecord::Kind kind);
  bool disown();
  bool is_taken(const ClusterView& view) const;
  int64_t hand_over(const ClusterView& view, int64_t now_ms);
  void withhold_slots();
  void grant(const NodeView& target, int64_t now_ms);
  int64_t grant_to_valkey(int64_t now_ms);
  int64_t take_back();
  int64_t leave(const ClusterView& view, int64_t now_ms);
  int64_t release(int64_t now_ms);

  Phase phase_ = Phase::kConnecting;
  int64_t checked_ms_ = 0, closed_ms_ = 0, left_ms_ = 0;
  bool is_abandoned_ = false;
  bool has_warned_of_lost_target_ = false;
  bool is_disowned_ = false;          // this master has told the bus that the slots are given
  bool is_closed_ = false;            // commands for the slots wait
  std::optional<uint64_t> position_;  // the stream position after this master's newest record

  std::string linked_to_, linked_replica_set_;  // the ids of a node and of its set
  int replies_awaited_ = 0;
  std::string refusal_;  // the target's error, which makes the link useless
  // When this master last connected, sent ACK and granted the slots. 0 means not yet.
  int64_t connected_ms_ = 0, acknowledged_ms_ = 0, granted_ms_ = 0;

  // -- what the target has said
  bool is_cobnut_;
  bool wants_pause_ = false, wants_slots_ = false, refuses_ = false;
  std::vector<std::string> wanted_keys_;
  bool wants_keys_ = false;  // the target has named all keys that it needs again, in wanted_keys_

  std::unique_ptr<KeySender> keys_;
};

}  // namespace cobnut::cluster
