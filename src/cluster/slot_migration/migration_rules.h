// These rules decide who may serve the slots of a migration. They lose no acknowledged write,
// whichever master dies. The source "closes" slots by making their commands wait, and "grants" them
// by telling the target to take over. A record is "answered" when it is as safe as an acknowledged
// write.
//
//   1. The source grants the slots only after its record of the grant is answered. Its next master
//      finds the record, and grants again.
//   2. Only a master that has itself closed the slots and sent the last changes may write that
//      record. If the target does not ask for the slots in time, the master reopens them.
//   3. The target takes the slots by a record of its own, and claims them when that is answered.
//   4. A target that lacks keys records its refusal. It refuses when that record is answered.
//   5. The source takes the slots back only after a refusal, never after a timeout.
//
// The functions have no state, socket or clock. SlotExport and SlotImport gather the inputs and
// take the steps.
#pragma once

#include <cstdint>

namespace cobnut::cluster {

struct SourceInputs {
  bool has_record = false;    // the replica set has recorded that the slots are given away
  bool is_answered = false;   // that record survives the death of this master
  bool is_closed = false;     // this master has closed the slots and sent all changes
  bool is_requested = false;  // the target has all changes, and asks for the slots
  bool is_late = false;       // the slots have been closed for too long
  bool is_refused = false;
};
enum class SourceStep : uint8_t { kWait, kReopen, kRecord, kGrant, kTakeBack };

constexpr SourceStep source_step(const SourceInputs& inputs) {
  if (inputs.has_record) {
    if (!inputs.is_answered) return SourceStep::kWait;
    return inputs.is_refused ? SourceStep::kTakeBack : SourceStep::kGrant;
  }
  if (!inputs.is_closed) return SourceStep::kWait;
  if (inputs.is_late) return SourceStep::kReopen;
  return inputs.is_requested ? SourceStep::kRecord : SourceStep::kWait;
}

enum class ImportVerdict : uint8_t { kNone, kTaken, kRefused };
struct TargetInputs {
  ImportVerdict record = ImportVerdict::kNone;  // the verdict that the replica set has recorded
  bool is_answered = false;                     // that record survives the death of this master
  bool is_complete = false;  // this master has stored all that the source had when it closed
  bool is_granted = false;
};
enum class TargetStep : uint8_t { kWait, kRecordTaken, kRecordRefused, kClaim, kRefuse };

constexpr TargetStep target_step(const TargetInputs& inputs) {
  if (!inputs.is_granted) return TargetStep::kWait;
  if (inputs.record == ImportVerdict::kNone)
    return inputs.is_complete ? TargetStep::kRecordTaken : TargetStep::kRecordRefused;
  if (!inputs.is_answered) return TargetStep::kWait;
  return inputs.record == ImportVerdict::kTaken ? TargetStep::kClaim : TargetStep::kRefuse;
}

}  // namespace cobnut::cluster
