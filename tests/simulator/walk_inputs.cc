// What a walk gives to the classes of the rule. Under a weaker rule it is distorted.
#include <array>
#include <bit>

#include "tests/simulator/walk.h"

namespace cobnut::cluster::walks {
namespace {

// An id repeats one digit. The witnesses are 0 to 5, two phantoms 6 and 7, and the copies a to e.
constexpr size_t kIds = 8;
using Ids = std::array<NodeId, kIds>;
constexpr Set kPhantoms = 0b1100'0000;

Ids ids_from(char first) {
  Ids ids;
  for (size_t i = 0; i < kIds; i++)
    ids[i] = NodeId(std::string(kNodeIdBytes, static_cast<char>(first + i)));
  return ids;
}

const Ids kCopyIds = ids_from('a');
const Ids kWitnessIds = ids_from('0');

NodeIds members_of(Set set, const Ids& all) {
  NodeIds ids;
  ids.reserve(std::popcount(set));
  for (size_t i = 0; i < kIds; i++)
    if (has(set, i)) ids.push_back(all[i]);
  return ids;
}

}  // namespace

const NodeId& copy_id(size_t copy) { return kCopyIds[copy]; }
const NodeId& witness_id(size_t witness) { return kWitnessIds[witness]; }
NodeIds copy_ids(Set copies) { return members_of(copies, kCopyIds); }
NodeIds witness_ids(Set witnesses) { return members_of(witnesses, kWitnessIds); }

Set set_of(const NodeIds& ids) {
  Set set = 0;
  for (const NodeId& id : ids) set |= 1U << (id.bytes()[0] - (id.bytes()[0] >= 'a' ? 'a' : '0'));
  return set;
}

// ---- a copy

// Without fsync always, a copy syncs as much as it must to acknowledge all that it has.
void Walk::sync_rosters(Copy& copy) const {
  const Trust trust = copy.log_counts ? Trust::kBeginning : Trust::kNone;
  const StreamPosition roster = is(Flaw::kLazyRoster) ? 0 : roster_position(copy.log);
  while (!may_acknowledge(trust, copy.log.size(), roster, copy.on_disk)) copy.on_disk++;
}

Trust Walk::trust_after_crash(const Copy& copy, Flaw ignores_fsync) const {
  if (copy.fsyncs_always && !is(ignores_fsync)) return Trust::kAll;
  return copy.log_counts ? Trust::kBeginning : Trust::kNone;
}

// A master sends as much as it acknowledges to itself.
StreamPosition Walk::acknowledged_by(const Copy& copy, Flaw ignores_fsync) const {
  const Trust trust = trust_after_crash(copy, ignores_fsync);
  StreamPosition position = copy.log.size();
  for (; position > 0; position--) {
    const StreamPosition roster = is(Flaw::kLazyRoster) ? 0 : roster_position(copy.log, position);
    if (may_acknowledge(trust, position, roster, copy.on_disk)) break;
  }
  return position;
}

DataVersion Walk::data_version_of(const Copy& copy) const {
  RosterVersion roster = copy.log.empty() ? RosterVersion() : newest_roster(copy.log).version;
  if (is(Flaw::kOffsetOnly) && !copy.log.empty()) roster = {0, 1};
  if (is(Flaw::kHeaderEpoch))
    return {{copy.epoch, copy.log.empty() ? 0U : 1U}, copy.log.size(), copy.is_whole};
  const bool is_whole = copy.is_whole || is(Flaw::kCountLost);
  return DataVersion::of(is_whole ? Trust::kAll : Trust::kBeginning, roster, copy.log.size());
}

// ---- a master

const Acknowledgements& Walk::acks_of(size_t i) {
  copies_[i].acks.take(copy_id(i), acknowledged_by(copies_[i], Flaw::kSendEarly));
  return copies_[i].acks;
}

void Walk::begin_round(Copy& master) {
  const Roster& roster = newest_roster(master.log);
  NodeIds believed;  // to have stored it
  if (is(Flaw::kNoWitness)) believed = roster.witnesses();
  if (is(Flaw::kEarlierRoster) && roster.version.serial > 1) believed = master.round.stored_by();
  master.round = RosterRound(roster, roster_position(master.log));
  for (const NodeId& witness : believed) master.round.take_stored(witness, roster.version);
}

const RosterRound& Walk::round_of(size_t i) {
  const Copy& master = copies_[i];
  if (!is(Flaw::kFromZero) && !is(Flaw::kNewWitnesses) && !is(Flaw::kMastersNow) &&
      !is(Flaw::kFewWitnesses))
    return master.round;
  Roster roster = master.round.roster();
  distort_witnesses(roster);
  for (CopyList& list : roster.lists) {
    if (is(Flaw::kFromZero) && list.backup_count == 0) list.copies = {copy_id(i)};
    if (is(Flaw::kNewWitnesses)) list.witnesses = roster.lists.back().witnesses;
  }
  const RosterVersion version = roster.version;
  distorted_round_ = RosterRound(std::move(roster), roster_position(master.log));
  for (const NodeId& witness : with_phantoms(master.round.stored_by()))
    distorted_round_.take_stored(witness, version);
  return distorted_round_;
}

// ---- witnesses

// With two more witnesses that always agree, one real witness less is needed.
NodeIds Walk::with_phantoms(NodeIds witnesses) const {
  if (is(Flaw::kFewWitnesses)) return witness_ids(set_of(witnesses) | kPhantoms);
  return witnesses;
}

void Walk::distort_witnesses(Roster& roster) const {
  for (CopyList& list : roster.lists) {
    if (list.witnesses.empty()) continue;
    list.witnesses =
        is(Flaw::kMastersNow) ? witness_ids(masters_) : with_phantoms(std::move(list.witnesses));
  }
}

// ---- a candidate

bool Walk::may_win(const Attempt& attempt) {
  const Copy& candidate = copies_[attempt.who];
  if (is(Flaw::kNone)) return attempt.candidacy.may_win(newest_roster(candidate.log));

  Candidacy candidacy = attempt.candidacy;
  for (const NodeId& phantom : with_phantoms({}))
    candidacy.take_allowance(phantom, candidacy.epoch());
  for (const Attempt& old : attempts_) {
    if (!is(Flaw::kOldAnswers) || old.who != attempt.who) continue;
    for (size_t i = 0; i < copies_.size(); i++)
      if (const DataVersion* data_version = old.candidacy.answer_of(copy_id(i)))
        candidacy.take_answer(copy_id(i), candidacy.epoch(), *data_version);
  }

  Roster roster = newest_roster(candidate.log);
  distort_witnesses(roster);
  if (is(Flaw::kVotesAlone)) roster.lists.clear();
  if (is(Flaw::kNewListOnly)) roster = roster.with_last_list();
  for (CopyList& list : roster.lists) {
    if (is(Flaw::kAskNewOnly) && &list != &roster.lists.back()) list.witnesses.clear();
    if (!is(Flaw::kSeenCopies)) continue;
    list.copies.clear();
    for (size_t i = 0; i < copies_.size(); i++) {
      const bool is_sibling = copies_[i].epoch == candidate.epoch && !copies_[i].is_master;
      if (candidacy.answer_of(copy_id(i)) != nullptr || (is_sibling && !one_in(3)))
        list.copies.push_back(copy_id(i));
    }
  }
  return candidacy.may_win(roster);
}

}  // namespace cobnut::cluster::walks
