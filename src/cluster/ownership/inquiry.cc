#include "cluster/ownership/inquiry.h"

#include "cluster/bus_message.h"

namespace cobnut::cluster {
namespace {

constexpr Bytes kInquiryModule("COBNUT\0\2", 8);
constexpr size_t kInquiryBytes = sizeof(uint64_t);
constexpr size_t kStatementBytes = kInquiryBytes + sizeof(int64_t) + 2 * kSlotMapBytes;

void put_slots(std::string& to, const SlotSet& slots) {
  std::string map(kSlotMapBytes, '\0');
  for_each_slot(slots, [&](uint16_t slot) { add_slot(map, slot); });
  to += map;
}

SlotSet take_slot_map(Bytes& from) {
  SlotSet slots;
  for_each_slot(from, [&](uint16_t slot) { slots.set(slot); });
  from.remove_prefix(kSlotMapBytes);
  return slots;
}

}  // namespace

std::string write_inquiry(const Inquiry& inquiry) {
  std::string data(kInquiryModule);
  put_number(data, inquiry.statement ? kStatementBytes : kInquiryBytes, 4);
  put_number(data, inquiry.statement ? 1 : 0, 1);
  put_number(data, inquiry.number, 8);
  if (!inquiry.statement) return data;
  put_number(data, inquiry.statement->gained_ms, 8);
  put_slots(data, inquiry.statement->held);
  put_slots(data, inquiry.statement->given);
  return data;
}

std::optional<Inquiry> read_inquiry(Bytes data) {
  if (data.size() < kModuleHeadBytes || !data.starts_with(kInquiryModule)) return std::nullopt;
  data.remove_prefix(kModuleHeadBytes - 1);
  const uint64_t kind = take_number(data, 1);
  if (kind > 1 || data.size() < (kind == 1 ? kStatementBytes : kInquiryBytes)) return std::nullopt;
  Inquiry inquiry = {.number = take_number(data, 8)};
  if (kind == 0) return inquiry;
  inquiry.statement = {.gained_ms = static_cast<int64_t>(take_number(data, 8)),
                       .held = take_slot_map(data),
                       .given = take_slot_map(data)};
  return inquiry;
}

}  // namespace cobnut::cluster
