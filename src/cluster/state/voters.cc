#include "cluster/state/voters.h"

#include <algorithm>
#include <vector>

namespace cobnut::cluster {
namespace {

// A voter that is not in the table is nullptr. It counts towards the size of its list.
using VoterList = std::vector<const Node*>;

VoterList members_of(const BusContext& bus, const NodeIds& ids) {
  VoterList voters;
  for (const NodeId& id : ids) {
    const Node* const node = bus.members.find(id.bytes());
    const bool is_linked = node == &bus.myself() || (node != nullptr && node->is_connected);
    if (is_linked || bus.settings.keeps(Safeguard::kListedMajority)) voters.push_back(node);
  }
  return voters;
}

std::vector<VoterList> voter_lists(const BusContext& bus) {
  std::vector<VoterList> lists;
  lists.reserve(bus.failover.membership.members.lists.size());
  for (const NodeIds& ids : bus.failover.membership.members.lists)
    lists.push_back(members_of(bus, ids));
  if (!lists.empty()) return lists;
  VoterList& masters = lists.emplace_back();
  for (const auto& node : bus.members.all())
    if (node->has_slots()) masters.push_back(node.get());
  return lists;
}

}  // namespace

bool is_voter(const BusContext& bus, const Node& node) {
  return bus.is_failover_group() ? bus.failover.is_formed() : node.has_slots();
}

bool is_majority(const BusContext& bus, const std::function<bool(const Node&)>& counts) {
  return std::ranges::all_of(voter_lists(bus), [&](const VoterList& voters) {
    const auto is_counted = [&](const Node* node) { return node != nullptr && counts(*node); };
    return 2 * static_cast<size_t>(std::ranges::count_if(voters, is_counted)) > voters.size();
  });
}

int64_t confirmed_at_ms(const BusContext& bus) {
  int64_t confirmed_ms = bus.now_ms;
  for (const VoterList& voters : voter_lists(bus)) {
    if (voters.empty()) return kNever;
    std::vector<int64_t> times;
    times.reserve(voters.size());
    for (const Node* node : voters) {
      times.push_back(node == &bus.myself() ? bus.now_ms
                      : node != nullptr     ? node->answered_ping_ms
                                            : kNever);
    }
    const auto last_needed = times.begin() + static_cast<ptrdiff_t>(times.size() / 2);
    std::nth_element(times.begin(), last_needed, times.end(), std::greater<>());
    confirmed_ms = std::min(confirmed_ms, *last_needed);
  }
  return confirmed_ms;
}

bool is_heard_by_most(const BusContext& bus) {
  return !bus.myself().has_slots() || bus.since(confirmed_at_ms(bus)) < bus.timeout_ms();
}

bool has_missed(const BusContext& bus, const Node& master) {
  return bus.since(std::max(master.heard_ms, master.added_ms)) >= bus.timeout_ms();
}

}  // namespace cobnut::cluster
