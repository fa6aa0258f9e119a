// Who may serve slots that change hands. With these rules no answered write is lost, whichever
// master dies:
//
//   1. The source grants the slots only after its record of that is answered like a write. Its
//      next master finds the record, and grants again.
//   2. Only a master that has itself closed the slots and sent the rest may write that record. If
//      no request comes in time, it opens them.
//   3. The target takes the slots by a record of its own, and claims them when that is answered.
//   4. A target that does not have all keys records that. It refuses when the record is answered.
//   5. The source takes the slots back only after a refusal, never after a time.
//
// The functions have no state, socket or clock. SlotExport and SlotImport gather the inputs and
// take the steps.
#pragma once

#include <cstdint>

namespace cobnut::cluster {

struct SourceInputs {
  bool has_record = false;    // the group's data say that the slots are given away
  bool is_answered = false;   // that record survives the death of this master
  bool is_closed = false;     // this master has closed the slots and sent all changes
  bool is_requested = false;  // the target has all of them, and asks for the slots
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
  ImportVerdict record = ImportVerdict::kNone;  // in the group's data
  bool is_answered = false;                     // that record survives the death of this master
  bool is_complete = false;  // this master has stored all that the closed source had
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
