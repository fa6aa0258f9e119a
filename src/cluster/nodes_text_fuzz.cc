// Checks that every nodes.conf is either refused, or lets a node start.

#include "cluster/testing/test_fuzzing.h"

namespace cobnut::cluster {
namespace {

void start_from(Bytes text) {
  Result<ClusterView> saved = read_nodes_conf(text);
  if (!saved) return;
  BusState state({}, 1, &*saved);
  Actions actions;
  state.step(input::Start{{0, 2, 9}}, {1, 1}, &actions);
  state.step(input::Tick{}, {2, 2}, &actions);
  assert_can_restart(state);
}

void fuzz(Bytes input) {
  start_from(input);
  FuzzChoices choices(input);
  std::string text = small_nodes_conf(choices.flip());
  for (int edits = choices.below(4); edits > 0; edits--) choices.damage(text);
  const size_t at = choices.below(text.size());
  start_from(text.erase(at, choices.below(8)));
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
