// Checks that a slot record or an inquiry is either refused, or survives writing and reading again.
#include "cluster/ownership/inquiries.h"
#include "cluster/ownership/slot_record.h"
#include "cluster/testing/test_fuzzing.h"

namespace cobnut::cluster {
namespace {

SlotSet some_slots(FuzzChoices& choices) {
  SlotSet slots;
  for (int ranges = choices.below(3); ranges > 0; ranges--) {
    for (size_t slot = choices.below(kSlots), left = choices.below(9); slot < kSlots && left > 0;
         left--)
      slots.set(slot++);
  }
  return slots;
}

void read_record_twice(Bytes text) {
  const std::optional<SlotRecord> record = read_slot_record(text);
  if (record) ASSERT(read_slot_record(write_slot_record(*record)) == record);
}

void read_inquiry_twice(Bytes data) {
  const std::optional<Inquiry> inquiry = read_inquiry(data);
  if (inquiry) ASSERT(read_inquiry(write_inquiry(*inquiry)) == inquiry);
}

void fuzz(Bytes input) {
  read_record_twice(input);
  read_inquiry_twice(input);
  FuzzChoices choices(input);
  SlotRecord record = {.replica_set = NodeId(choices.id()), .term = choices.below(1000)};
  record.held = some_slots(choices);
  record.gone = some_slots(choices) & ~record.held;
  if (record.held.any()) record.arrived[NodeId(choices.id())] = record.held;
  if (const SlotSet open = some_slots(choices); open.any())
    record.importing[NodeId(choices.id())] = open;
  std::string text = write_slot_record(record);
  ASSERT(read_slot_record(text) == record);
  ASSERT(read_slot_record(text + " later=1") == record);
  choices.damage(text);
  read_record_twice(text);

  Inquiry inquiry = {.number = choices.below(65536)};
  if (choices.flip()) inquiry.statement = {1, record.held, record.gone};
  std::string data = write_inquiry(inquiry);
  ASSERT(read_inquiry(data) == inquiry);
  ASSERT(!read_inquiry(data.substr(0, choices.below(data.size()))));
  choices.damage(data);
  read_inquiry_twice(data);
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
