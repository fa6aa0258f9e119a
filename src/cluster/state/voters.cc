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
  return bus.rules.members_vote ? bus.failover.is_formed() : node.has_slots();
}

bool is_majority(const BusContext& bus, const std::function<bool(const Node&)>& counts) {
  return std::ranges::all_of(voter_lists(bus), [&](const VoterList& voters) {
    const auto is_counted = [&](const Node* node) { return node != nullptr && counts(*node); };
    const auto counted = static_cast<size_t>(std::ranges::count_if(voters, is_counted));
    return counted >= majority_of(voters.size());
  });
}

// In a failover group only one node has slots, so this rules nothing out there.
bool may_be_majority(const BusContext& bus, size_t count) {
  return count >= majority_of(bus.slots.owners());
}

size_t votes_to_win(const BusContext& bus) { return majority_of(voter_lists(bus).back().size()); }

bool are_most_masters_left(const BusContext& bus, const std::function<bool(const Node&)>& is_lost) {
  size_t left = bus.slots.owners();
  for (const Node* node : bus.members.failing())
    if (node->has_slots() && is_lost(*node)) left--;
  return left >= majority_of(bus.slots.owners());
}

// After a restart, only the roster tells whether a master that has not been heard yet runs Cobnut.
NodeIds cobnut_voters(const BusContext& bus) {
  if (bus.rules.members_vote) return bus.failover.membership.members.lists.back();
  NodeIds voters;
  for (const auto& node : bus.members.all()) {
    if (!node->has_slots() || node->make == Node::Make::kOther) continue;
    const Roster* const roster = bus.copy.roster.get();
    if (node->make == Node::Make::kCobnut || node.get() == &bus.myself() ||
        (roster != nullptr && contains(roster->lists.back().witnesses, node->id)))
      voters.push_back(node->id);
  }
  std::sort(voters.begin(), voters.end());
  return voters;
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
    const auto last_needed = times.begin() + static_cast<ptrdiff_t>(majority_of(times.size()) - 1);
    std::nth_element(times.begin(), last_needed, times.end(), std::greater<>());
    confirmed_ms = std::min(confirmed_ms, *last_needed);
  }
  return confirmed_ms;
}

bool is_heard_by_most(const BusContext& bus) {
  return !bus.myself().has_slots() || bus.since(confirmed_at_ms(bus)) < bus.timeout_ms();
}

int64_t since_last_call(const BusContext& bus, const Node& node) {
  const bool minds_calls = bus.settings.keeps(Safeguard::kMasterCalls);
  return bus.since(std::max(minds_calls ? node.heard_inbound_ms : node.heard_ms, node.added_ms));
}

// A lease rests on the answers to the master's own pings, which come on links that it has opened.
bool has_abdicated(const BusContext& bus, const Node& master) {
  if (!bus.rules.members_vote || !master.has_slots()) return false;
  const int64_t silent_ms = since_last_call(bus, master);
  const bool only_answers = silent_ms >= bus.timeout_ms() &&
                            bus.since(master.heard_ms) <= silent_ms - bus.timeout_ms() / 2;
  return only_answers || (bus.settings.keeps(Safeguard::kFormerMaster) &&
                          master.denies_term_ms <= bus.now_ms - bus.timeout_ms());
}

bool has_missed(const BusContext& bus, const Node& master) {
  return bus.since(std::max(master.heard_ms, master.added_ms)) >= bus.timeout_ms() ||
         has_abdicated(bus, master);
}

}  // namespace cobnut::cluster
