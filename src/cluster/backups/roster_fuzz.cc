// Checks that a roster is either refused, or unchanged after it is written and read again.

#include "cluster/backups/roster.h"
#include "cluster/testing/test_fuzzing.h"

namespace cobnut::cluster {
namespace {

void read_twice(Bytes text) {
  const std::optional<Roster> first = read_roster(text);
  if (!first) return;
  ASSERT(first->version.serial > 0 && !first->lists.empty());
  for (const CopyList& list : first->lists) ASSERT(list.backups() < list.copies.size());
  const std::optional<Roster> second = read_roster(write_roster(*first));
  ASSERT(second && second->version == first->version && second->lists == first->lists);
  ASSERT(second->replica_set == first->replica_set && second->master == first->master);
}

NodeIds chosen_ids(FuzzChoices& choices, int least) {
  NodeIds ids;
  for (int left = least + choices.below(4); left > 0; left--) add_once(ids, NodeId(choices.id()));
  return ids;
}

void fuzz(Bytes input) {
  read_twice(input);
  FuzzChoices choices(input);
  Roster roster = {{choices.below(300), 1}, NodeId(choices.id()), NodeId(choices.id())};
  for (int left = 1 + choices.below(3); left > 0; left--)
    roster = roster.with_list({chosen_ids(choices, 1), choices.below(4), chosen_ids(choices, 0)});
  std::string text = write_roster(roster);
  const std::optional<Roster> read = read_roster(text);
  ASSERT(read && read->lists == roster.lists);
  for (int edits = choices.below(3); edits > 0; edits--) choices.damage(text);
  const size_t at = choices.below(text.size());
  read_twice(text.erase(at, choices.below(2 * kNodeIdBytes)));
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
