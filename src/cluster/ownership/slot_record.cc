#include "cluster/ownership/slot_record.h"

#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::cluster {
namespace {

constexpr std::pair<Bytes, SlotSet SlotRecord::*> kPlainSets[] = {
    {"held", &SlotRecord::held}, {"given", &SlotRecord::given}, {"gone", &SlotRecord::gone}};
constexpr std::pair<Bytes, SlotsByPeer SlotRecord::*> kSetsByPeer[] = {
    {"arrived", &SlotRecord::arrived},
    {"migrating", &SlotRecord::migrating},
    {"importing", &SlotRecord::importing}};

// A word with an unknown name is skipped, so that a later version may add new ones.
bool read_slot_set(Bytes word, SlotRecord& record) {
  const Bytes name = take_until(word, '=');
  for (const auto& [known, member] : kPlainSets) {
    if (name != known) continue;
    const std::optional<SlotSet> slots = read_ranges(word, ',');
    if (!slots) return false;
    record.*member = *slots;
  }
  for (const auto& [known, member] : kSetsByPeer) {
    if (name != known) continue;
    const Bytes peer = take_until(word, ':');
    const std::optional<SlotSet> slots = read_ranges(word, ',');
    if (!slots || !is_node_id(peer) || (record.*member).size() == SlotRecord::kPeersMax)
      return false;
    (record.*member)[NodeId(peer)] = *slots;
  }
  return true;
}

}  // namespace

bool SlotRecord::is_empty() const {
  return held.none() && given.none() && gone.none() && migrating.empty() && importing.empty();
}

void SlotRecord::forget(const SlotSet& slots) {
  for (const auto& [name, member] : kPlainSets) this->*member &= ~slots;
  remove_slots(arrived, slots);
}

SlotSet slots_in(const SlotsByPeer& by_peer) {
  SlotSet all;
  for (const auto& [peer, slots] : by_peer) all |= slots;
  return all;
}

void remove_slots(SlotsByPeer& by_peer, const SlotSet& slots) {
  for (auto& [peer, kept] : by_peer) kept &= ~slots;
  std::erase_if(by_peer, [](const auto& entry) { return entry.second.none(); });
}

std::string write_slot_record(const SlotRecord& record) {
  std::string text =
      formatted("{} {} {}", record.replica_set.text(), record.term, record.gained_ms);
  for (const auto& [name, member] : kPlainSets) {
    if ((record.*member).any()) text += formatted(" {}={}", name, ranges_text(record.*member, ','));
  }
  for (const auto& [name, member] : kSetsByPeer) {
    for (const auto& [peer, slots] : record.*member)
      text += " " + std::string(name) + "=" + peer.text() + ":" + ranges_text(slots, ',');
  }
  return text;
}

std::optional<SlotRecord> read_slot_record(Bytes text) {
  const Bytes replica_set = take_until(text, ' ');
  const std::optional<uint64_t> term = parse_uint(take_until(text, ' '));
  const std::optional<int64_t> gained_ms = parse_int(take_until(text, ' '));
  if (!is_node_id(replica_set) || !term || !gained_ms) return std::nullopt;
  SlotRecord record = {.replica_set = NodeId(replica_set), .term = *term, .gained_ms = *gained_ms};
  while (!text.empty())
    if (!read_slot_set(take_until(text, ' '), record)) return std::nullopt;
  const bool overlaps =
      (record.held & (record.given | record.gone)).any() || (record.given & record.gone).any();
  if (overlaps || (slots_in(record.arrived) & ~record.held).any()) return std::nullopt;
  return record;
}

}  // namespace cobnut::cluster
