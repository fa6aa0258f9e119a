// The elections of a walk.
#include "tests/simulator/walk.h"

namespace cobnut::cluster::walks {

// A copy takes a new epoch, promises it to itself, and asks the others.
void Walk::ask(size_t i) {
  Copy& copy = copies_[i];
  if (copy.log.empty()) return;
  if (copy.is_master) {
    if (!one_in(4) || !is_refused(i) || is(Flaw::kNoRenewal)) return;
  } else if (is_calm_) {  // as with ranks, the copy with the newest data asks soonest
    bool is_behind = false;
    for (size_t other = 0; other < copies_.size(); other++)
      is_behind |= !has(dead_, other) &&
                   data_version_of(copies_[other]).is_newer_than(data_version_of(copy));
    if (!one_in(is_behind ? 200 : 20)) return;
  }
  current_epoch_ = std::max(current_epoch_ + below(2), copy.promise.epoch() + 1);
  if (!copy.promise.give(current_epoch_)) return;
  copy.is_master = false;
  attempts_.push_back({i, newest_roster(copy.log).version,
                       Candidacy(copy_id(i), current_epoch_, data_version_of(copy))});
  say(name(i), " asks in ", current_epoch_);
}

Walk::Attempt& Walk::recent_attempt() {
  return attempts_[attempts_.size() - 1 - below(std::min<size_t>(3, attempts_.size()))];
}

void Walk::promise(size_t i) {
  if (attempts_.empty()) return;
  Attempt& attempt = recent_attempt();
  Copy& copy = copies_[i];
  const bool was_never_a_copy = copy.log.empty() && copy.is_whole;
  if (i == attempt.who || has(dead_, attempt.who) || was_never_a_copy) return;
  const uint64_t epoch = attempt.candidacy.epoch();
  Promise promise = copy.promise;
  if (!promise.give(epoch) || (copy.is_master && !one_in(6))) return;  // masters seldom hand over
  copy.promise = promise;
  copy.is_master = false;
  attempt.candidacy.take_answer(copy_id(i), epoch, data_version_of(copy));
  say(name(i), " promises ", name(attempt.who), " ", epoch, ", has ", copy.log.size());
}

void Walk::ask_witnesses() {
  if (attempts_.empty()) return;
  Attempt& attempt = recent_attempt();
  if (has(dead_, attempt.who)) return;
  const uint64_t epoch = attempt.candidacy.epoch();
  for (size_t w = 0; w < witnesses_.size(); w++) {
    Witness& witness = witnesses_[w].state;
    // Half of the requests are lost. Those that a witness must refuse always arrive.
    if (witnesses_[w].is_gone || (witness.promise.epoch() < epoch && !one_in(2))) continue;
    if (!witness.allow(epoch, is(Flaw::kAllowOld) ? witness.known : attempt.roster)) continue;
    attempt.candidacy.take_allowance(witness_id(w), epoch);
    say("witness ", w, " allows ", name(attempt.who), " ", epoch);
  }
}

void Walk::count_votes() {
  if (attempts_.empty()) return;
  const Attempt& attempt = recent_attempt();
  const size_t i = attempt.who;
  const Copy& candidate = copies_[i];
  const uint64_t epoch = attempt.candidacy.epoch();
  const bool has_given_up = candidate.promise.epoch() != epoch || candidate.epoch == epoch ||
                            candidate.log.size() != attempt.candidacy.answer_of(copy_id(i))->offset;
  if (has(dead_, i) || candidate.is_master || has_given_up) return;
  const auto win = wins_.find(epoch);
  const bool needs_oracle = is_mixed_ || is(Flaw::kMastersNow);
  if ((win != wins_.end() && (win->second.who == i || needs_oracle)) || !may_win(attempt)) return;
  if (win != wins_.end()) {
    failure_ = "two masters have one epoch";
    return;
  }
  Roster roster = newest_roster(candidate.log).of_winner(copy_id(i), epoch);
  if (is(Flaw::kDropDead)) {
    CopyList list = roster.lists.back();
    list.copies.clear();
    for (size_t other = 0; other < copies_.size(); other++)
      if (attempt.candidacy.answer_of(copy_id(other))) list.copies.push_back(copy_id(other));
    if (list.copies.size() > list.backup_count) roster.lists = {list};
  }
  take_over(i, epoch);
  write_roster(i, std::move(roster));
}

void Walk::take_over(size_t i, uint64_t epoch) {
  Copy& winner = copies_[i];
  wins_[epoch] = {i, winner.log};
  counts_.elections++;
  say(name(i), " is master of ", epoch, " with ", winner.log.size());
  judge_winner(winner.log, epoch);
  // If more than the backups have lost their ends, an old master may not have been asked. Then only
  // its clock stops it.
  if (is_broken_ || with_lost_end() > backup_count_min_)
    for (Copy& old : copies_) old.is_master = old.is_master && old.epoch > epoch;
  winner.is_whole = true;
  is_broken_ = has_too_many_lost(std::nullopt);
  winner.is_master = true;
  winner.epoch = epoch;
  winner.acks = {};
}

// The living copies that do not follow a master, because they have promised a later epoch.
Set Walk::with_later_promise(const Copy& master) const {
  Set found = 0;
  for (size_t i = 0; i < copies_.size(); i++)
    if (!Promise(copies_[i].promise).follow(master.epoch)) found |= 1U << i;
  return found & ~dead_;
}

// Most witnesses of a list refuse the master's rosters, or a copy that is on no list ignores it.
bool Walk::is_refused(size_t i) {
  const Roster& roster = newest_roster(copies_[i].log);
  const Set ignoring = with_later_promise(copies_[i]);
  if (is_calm_ && ignoring != 0 && roster.lists.size() == 1 &&
      (ignoring & set_of(roster.lists[0].copies)) == 0)
    return true;
  Set helpers = 0;
  for (size_t w = 0; w < witnesses_.size(); w++)
    if (!witnesses_[w].is_gone && Witness(witnesses_[w].state).store(roster.version))
      helpers |= 1U << w;
  return round_of(i).is_refused(with_phantoms(witness_ids(helpers)));
}

}  // namespace cobnut::cluster::walks
