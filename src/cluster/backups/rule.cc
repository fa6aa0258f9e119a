#include "cluster/backups/rule.h"

#include <algorithm>

namespace cobnut::cluster {

// ---- a copy

bool may_acknowledge(Trust after_crash, StreamPosition position, StreamPosition roster,
                     StreamPosition on_disk) {
  if (after_crash == Trust::kNone) return true;
  return on_disk >= (after_crash == Trust::kAll ? position : roster);
}

DataVersion DataVersion::of(Trust trust, RosterVersion roster, uint64_t offset) {
  if (trust == Trust::kNone || roster.serial == 0) return {};
  return {roster, offset, trust == Trust::kAll};
}

bool Promise::give(uint64_t epoch) { return epoch > epoch_ && follow(epoch); }

bool Promise::follow(uint64_t epoch) {
  if (epoch < epoch_) return false;
  epoch_ = epoch;
  return true;
}

// ---- a master

void Acknowledgements::take(const NodeId& copy, StreamPosition position) {
  for (auto& [id, known] : positions_) {
    if (id != copy) continue;
    known = std::max(known, position);
    return;
  }
  positions_.emplace_back(copy, position);
}

StreamPosition Acknowledgements::of(const NodeId& copy) const {
  for (const auto& [id, position] : positions_)
    if (id == copy) return position;
  return 0;
}

StreamPosition Acknowledgements::reach(const CopyList& list) const {
  const size_t needed = list.backup_count > 0 ? list.backups() + 1 : list.copies.size();
  std::vector<StreamPosition> positions;
  positions.reserve(list.copies.size());
  for (const NodeId& copy : list.copies) positions.push_back(of(copy));
  std::ranges::sort(positions);
  return positions[positions.size() - needed];
}

StreamPosition Acknowledgements::answerable(const Roster& newest,
                                            StreamPosition first_roster) const {
  StreamPosition least = UINT64_MAX;
  for (const CopyList& list : newest.lists) least = std::min(least, reach(list));
  return least >= first_roster ? least : 0;
}

bool RosterRound::is_answered(const Acknowledgements& acks) const {
  return acks.answerable(roster_, place_) >= place_;
}

bool RosterRound::may_tell_witnesses(const Acknowledgements& acks) const {
  return acks.reach(roster_.lists.back()) >= place_;
}

void RosterRound::take_stored(const NodeId& witness, RosterVersion version) {
  if (version == roster_.version) add_once(stored_by_, witness);
}

bool RosterRound::may_end_change(const Acknowledgements& acks) const {
  const auto agrees = [&](const CopyList& list) {
    const bool is_old = &list != &roster_.lists.back();
    return acks.reach(list) >= place_ ||
           (is_old && list.has_witnesses() && list.are_most_witnesses(stored_by_));
  };
  return roster_.lists.size() > 1 && std::ranges::all_of(roster_.lists, agrees);
}

bool RosterRound::is_refused(const NodeIds& helpers) const {
  return std::ranges::any_of(roster_.lists, [&](const CopyList& list) {
    return list.has_witnesses() && !list.are_most_witnesses(helpers);
  });
}

// ---- a witness

bool Witness::store(RosterVersion roster) {
  if (promise.epoch() > roster.epoch) return false;
  known = std::max(known, roster);
  return true;
}

bool Witness::allow(uint64_t epoch, RosterVersion roster) {
  return roster >= known && promise.give(epoch);
}

// ---- a candidate

void Candidacy::take_answer(const NodeId& copy, uint64_t epoch, const DataVersion& data_version) {
  if (epoch == epoch_ && answer_of(copy) == nullptr) answers_.emplace_back(copy, data_version);
}

void Candidacy::take_allowance(const NodeId& witness, uint64_t epoch) {
  if (epoch == epoch_) add_once(allowed_by_, witness);
}

const DataVersion* Candidacy::answer_of(const NodeId& copy) const {
  for (const auto& [id, data_version] : answers_)
    if (id == copy) return &data_version;
  return nullptr;
}

NodeIds Candidacy::newer_copies() const {
  NodeIds newer;
  for (const auto& [id, data_version] : answers_)
    if (data_version.is_newer_than(answers_.front().second)) newer.push_back(id);
  return newer;
}

bool Candidacy::has_copies(const CopyList& list) const {
  size_t answered = 0, whole = 0, with_data = 0;
  for (const NodeId& copy : list.copies) {
    const DataVersion* const data_version = answer_of(copy);
    if (data_version == nullptr) continue;
    answered++;
    whole += data_version->is_whole ? 1 : 0;
    with_data += data_version->is_empty() ? 0 : 1;
  }
  if (list.backup_count == 0) return with_data > 0;
  // The quorum counts only nodes that have lost no acknowledged write (`whole`). Answers from all
  // nodes are also enough, because no node is then left that could have newer data.
  return whole >= list.copies.size() - list.backups() || answered == list.copies.size();
}

bool Candidacy::has_witnesses(const CopyList& list) const {
  return !list.has_witnesses() || list.are_most_witnesses(allowed_by_);
}

bool Candidacy::may_win(const Roster& roster) const {
  return newer_copies().empty() && std::ranges::all_of(roster.lists, [this](const CopyList& list) {
           return has_copies(list) && has_witnesses(list);
         });
}

}  // namespace cobnut::cluster
