#include "cluster/backups/roster.h"

#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {
namespace {

std::optional<CopyList> read_list(Bytes text) {
  const std::optional<uint64_t> backup_count = parse_uint(take_until(text, ':'));
  CopyList list = {.backup_count = backup_count.value_or(0)};
  if (!backup_count || !read_ids(take_until(text, ':'), &list.copies) || list.copies.empty() ||
      !read_ids(text, &list.witnesses))
    return std::nullopt;
  return list;
}

NodeIds of_all_lists(const Roster& roster, NodeIds CopyList::*part) {
  NodeIds all;
  for (const CopyList& list : roster.lists)
    for (const NodeId& id : list.*part) add_once(all, id);
  return all;
}

}  // namespace

bool CopyList::are_most_witnesses(const NodeIds& some) const {
  const auto count =
      std::ranges::count_if(witnesses, [&](const NodeId& id) { return contains(some, id); });
  return static_cast<size_t>(count) >= majority_of(witnesses.size());
}

bool Roster::has_backups() const {
  return std::ranges::any_of(lists, [](const CopyList& list) { return list.backup_count > 0; });
}

NodeIds Roster::copies() const { return of_all_lists(*this, &CopyList::copies); }

NodeIds Roster::witnesses() const { return of_all_lists(*this, &CopyList::witnesses); }

Roster Roster::with_list(CopyList list) const {
  Roster next = *this;
  next.version.serial++;
  next.lists.push_back(std::move(list));
  return next;
}

Roster Roster::with_last_list() const {
  return {{version.epoch, version.serial + 1}, replica_set, master, {lists.back()}};
}

Roster Roster::of_winner(const NodeId& winner, uint64_t epoch) const {
  return {{epoch, 1}, replica_set, winner, lists};
}

Roster Roster::without(const NodeIds& gone) const {
  Roster rest = *this;
  const auto is_gone = [&](const NodeId& id) { return contains(gone, id); };
  for (CopyList& list : rest.lists) {
    std::erase_if(list.copies, is_gone);
    std::erase_if(list.witnesses, is_gone);
  }
  std::erase_if(rest.lists, [](const CopyList& list) { return list.copies.empty(); });
  return rest;
}

std::string joined(const NodeIds& ids) {
  return join(ids, ",", [](const NodeId& id) { return id.bytes(); });
}

bool read_ids(Bytes text, NodeIds* ids) {
  while (!text.empty()) {
    const Bytes id = take_until(text, ',');
    if (!is_node_id(id) || ids->size() == kNodesMax) return false;
    add_once(*ids, NodeId(id));
  }
  return true;
}

std::string write_roster(const Roster& roster) {
  std::string text = formatted("{} {} {} {}", roster.version.epoch, roster.version.serial,
                               roster.replica_set.text(), roster.master.text());
  for (const CopyList& list : roster.lists) {
    text += formatted(" {}:{}:{}", list.backup_count, joined(list.copies), joined(list.witnesses));
  }
  return text;
}

std::optional<Roster> read_roster(Bytes text) {
  const std::optional<uint64_t> epoch = parse_uint(take_until(text, ' '));
  const std::optional<uint64_t> serial = parse_uint(take_until(text, ' '));
  const Bytes replica_set = take_until(text, ' ');
  const Bytes master = take_until(text, ' ');
  if (!epoch || serial.value_or(0) == 0 || !is_node_id(replica_set) || !is_node_id(master))
    return std::nullopt;
  Roster roster = {{*epoch, *serial}, NodeId(replica_set), NodeId(master)};
  do {
    std::optional<CopyList> list = read_list(take_until(text, ' '));
    if (!list || roster.lists.size() == Roster::kListsMax) return std::nullopt;
    roster.lists.push_back(std::move(*list));
  } while (!text.empty());
  return roster;
}

}  // namespace cobnut::cluster
