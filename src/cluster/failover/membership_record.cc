#include "cluster/failover/membership_record.h"

#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {

MemberLists MemberLists::of(const Roster& roster) {
  MemberLists members = {roster.version};
  for (const CopyList& list : roster.lists) {
    if (members.lists.empty() || members.lists.back() != list.witnesses)
      members.lists.push_back(list.witnesses);
  }
  return members;
}

bool MemberLists::any_names(const NodeId& id) const {
  return std::ranges::any_of(lists, [&](const NodeIds& list) { return contains(list, id); });
}

bool MemberLists::all_name(const NodeId& id) const {
  return !lists.empty() &&
         std::ranges::all_of(lists, [&](const NodeIds& list) { return contains(list, id); });
}

std::string write_membership(const MembershipRecord& record) {
  const bool seeks = record.stage == MembershipRecord::Stage::kSeeks;
  std::string text = formatted("{}:{}:{}:{}:{}", static_cast<int>(record.stage),
                               seeks ? "" : record.group.text(), joined(record.replaced),
                               record.members.version.epoch, record.members.version.serial);
  for (const NodeIds& list : record.members.lists) text += ":" + joined(list);
  return text;
}

std::optional<MembershipRecord> read_membership(Bytes text) {
  using Stage = MembershipRecord::Stage;
  const std::optional<uint64_t> stage = parse_uint(take_until(text, ':'));
  if (!stage || *stage > static_cast<uint64_t>(Stage::kFormed)) return std::nullopt;
  MembershipRecord record = {.stage = static_cast<Stage>(*stage)};

  const Bytes group = take_until(text, ':');
  if (record.stage == Stage::kSeeks ? !group.empty() : !is_node_id(group)) return std::nullopt;
  record.group = NodeId(group);
  if (!read_ids(take_until(text, ':'), &record.replaced) ||
      record.replaced.size() > MembershipRecord::kReplacedMax)
    return std::nullopt;

  const std::optional<uint64_t> epoch = parse_uint(take_until(text, ':'));
  const std::optional<uint64_t> serial = parse_uint(take_until(text, ':'));
  if (!epoch || !serial) return std::nullopt;
  record.members.version = {*epoch, *serial};
  std::vector<NodeIds>& lists = record.members.lists;
  while (!text.empty()) {
    if (lists.size() == Roster::kListsMax) return std::nullopt;
    if (!read_ids(take_until(text, ':'), &lists.emplace_back()) || lists.back().empty())
      return std::nullopt;
  }
  if (lists.empty() == record.is_formed()) return std::nullopt;
  return record;
}

}  // namespace cobnut::cluster
