// A message is refused, or it is the same after it was written and read again. Each report contains
// the record of a membership, so that parser is fuzzed too.

#include "cluster/failover/peer_message.h"
#include "cluster/nodes_text.h"
#include "cluster/testing/test_fuzzing.h"

namespace cobnut::cluster {
namespace {

void read_twice(Bytes data) {
  const std::optional<PeerMessage> message = read_peer_message(data);
  if (!message) return;
  const MembershipRecord& membership = message->report.membership;
  ASSERT(membership.is_formed() != membership.members.lists.empty());
  for (const auto& [id, entry] : message->report.entries) ASSERT(is_host_text(entry.host));
  ASSERT(read_peer_message(write_peer_message(*message)) == message);
}

MembershipRecord some_membership(FuzzChoices& choices) {
  MembershipRecord record = {.stage = static_cast<MembershipRecord::Stage>(choices.below(5))};
  if (record.stage != MembershipRecord::Stage::kSeeks) record.group = NodeId(choices.id());
  if (choices.flip()) record.replaced = {NodeId(choices.id())};
  record.members.version = {choices.below(65536), choices.below(65536)};
  for (size_t lists = record.is_formed() ? 1 + choices.below(3) : 0; lists > 0; lists--) {
    NodeIds& list = record.members.lists.emplace_back();
    for (size_t ids = 1 + choices.below(7); ids > 0; ids--) add_once(list, NodeId(choices.id()));
  }
  return record;
}

void fuzz(Bytes input) {
  read_twice(input);
  FuzzChoices choices(input);
  const PeerMessage message = {
      PeerMessage::Kind::kReport,
      {.membership = some_membership(choices),
       .peers = "a:1@2,::1:3@4,",
       .loads = choices.flip(),
       .has_keys = choices.flip(),
       .can_lose_one = choices.flip(),
       .history = std::string(choices.id()),
       .offset = uint64_t{choices.below(65536)} << choices.below(49),
       .master_port = static_cast<uint16_t>(choices.below(65536)),
       .token = std::string(choices.id()),
       .fingerprints = {{"users", choices.below(65536)}},
       .entries = {{NodeId(choices.id()), {choices.flip() ? "::1" : "a.b", 1, 2}}},
       .missed_ports = {{NodeId(choices.id()), choices.below(65536)}},
       .unreached = {NodeId(choices.id())},
       .steady = {NodeId(choices.id())}}};
  std::string data = write_peer_message(message);
  ASSERT(read_peer_message(data) == message);
  ASSERT(read_peer_message(data + " more") == message);  // A later version may add words.
  for (int edits = 1 + choices.below(3); edits > 0; edits--) choices.damage(data);
  read_twice(data);
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
