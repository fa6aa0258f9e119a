// The checks of a walk. They count copies and witnesses by themselves, without the rule's classes.
#include <bit>

#include "tests/simulator/walk.h"

namespace cobnut::cluster::walks {
namespace {

size_t count_of(Set set) { return std::popcount(set); }

// So many of its copies may fail.
size_t failures_borne(const CopyList& list) {
  return std::min(list.backup_count, list.copies.size() - 1);
}

}  // namespace

// ---- no answered write is lost

void Walk::judge_answer(const Copy& master, StreamPosition position) {
  // With backup-count 0 nothing is promised. When it rises, the promise begins with that roster.
  const Roster& roster = newest_roster(master.log);
  if (roster.lists.back().backup_count == 0) return;
  if (roster.lists.front().backup_count == 0 && position < roster_position(master.log)) return;
  answers_.push_back({master.epoch, position, master.log[position - 1]});
  counts_.answers++;
  for (auto win = wins_.upper_bound(master.epoch); win != wins_.end(); ++win)
    if (!answers_.back().is_in(win->second.log))
      failure_ = "an old master has answered a write that the new one lacks";
}

bool Walk::has_all_answered(const Log& log, uint64_t before_epoch) const {
  return std::ranges::all_of(answers_, [&](const Answer& answer) {
    return answer.epoch >= before_epoch || answer.is_in(log);
  });
}

void Walk::judge_winner(const Log& log, uint64_t epoch) {
  if (has_all_answered(log, epoch)) return;
  if (!is_stormy_ || (with_lost_end() <= backup_count_min_ && !is_broken_)) {
    failure_ = "an answered write is missing at the new master";
    return;
  }
  // More copies than the backups have lost their ends at once. Only later writes must stay.
  std::erase_if(answers_,
                [&](const Answer& answer) { return answer.epoch < epoch && !answer.is_in(log); });
}

size_t Walk::with_lost_end() const { return std::ranges::count(copies_, false, &Copy::is_whole); }

// Whether more copies of a list than its backups have lost their ends, or would with the next one.
bool Walk::has_too_many_lost(std::optional<size_t> next) const {
  Set lost = 0;
  for (size_t i = 0; i < copies_.size(); i++)
    if (!copies_[i].is_whole || next == i) lost |= 1U << i;
  for (const Copy& copy : copies_) {
    if (copy.log.empty()) continue;
    for (const CopyList& list : newest_roster(copy.log).lists) {
      const Set members = set_of(list.copies);
      if (list.backup_count > 0 && count_of(lost & members) > failures_borne(list) &&
          (!next || has(members, *next)))
        return true;
    }
  }
  return false;
}

// ---- the replica set goes on

// Most witnesses live. And no more copies have failed than the lists have backups, or only the
// master lives and is not refused.
bool Walk::must_go_on(size_t master) {
  // These rosters may be in force: the newest answered one, later ones, and those that a living
  // copy or a witness knows.
  std::vector<const Roster*> rosters;
  const Log& log = copies_[master].log;
  const StreamPosition answered = acks_of(master).answerable(newest_roster(log), 0);
  for (StreamPosition position = roster_position(log); position > 0;
       position = roster_position(log, position - 1)) {
    rosters.push_back(entries_[log[position - 1]].get());
    if (position <= answered) break;
  }
  Set failed = dead_, gone = 0;
  for (size_t i = 0; i < copies_.size(); i++) {
    const Copy& copy = copies_[i];
    if (!copy.is_whole || copy.log.empty()) failed |= 1U << i;
    if (!has(dead_, i) && !copy.log.empty()) rosters.push_back(&newest_roster(copy.log));
  }
  for (size_t w = 0; w < witnesses_.size(); w++) {
    if (witnesses_[w].is_gone)
      gone |= 1U << w;
    else if (witnesses_[w].roster != nullptr)
      rosters.push_back(witnesses_[w].roster);
  }
  bool have_few_failed = true;
  for (const Roster* roster : rosters) {
    for (const CopyList& list : roster->lists) {
      const Set witnesses = is(Flaw::kMastersNow) ? masters_ : set_of(list.witnesses);
      if (2 * count_of(witnesses & ~gone) <= count_of(witnesses)) return false;
      have_few_failed &= count_of(failed & set_of(list.copies)) <= failures_borne(list);
    }
  }
  const bool is_alone = !has(dead_, master) && count_of(dead_) == copies_.size() - 1;
  return have_few_failed || (is_alone && !is_refused(master));
}

// Some copies die, and nothing else fails any more. Then a new write must be answered, and reach
// all copies that live.
void Walk::judge_going_on() {
  constexpr int kStepsMax = 60'000;
  const size_t master = wins_.rbegin()->second.who;
  if (is_mixed_ || !copies_[master].is_master) return;
  const Set all = (1U << copies_.size()) - 1;
  dead_ = one_in(3) ? all & ~(1U << master) : below(all + 1);
  if (!must_go_on(master)) return;
  is_calm_ = true;
  silent_ = dead_;
  say("the set ", dead_, " dies. Does the replica set go on?");
  const size_t old_entries = entries_.size();
  std::optional<Answer> fresh;
  for (int s = 0; s < kStepsMax; s++) {
    step();
    if (failure_ != nullptr) return;
    if (!fresh && !answers_.empty() && answers_.back().entry >= old_entries)
      fresh = answers_.back();
    bool have_all = fresh.has_value();
    for (size_t i = 0; i < copies_.size() && have_all; i++)
      have_all = has(dead_, i) || fresh->is_in(copies_[i].log);
    if (!have_all) continue;
    counts_.went_on++;
    return;
  }
  failure_ = "the replica set stands still";
}

}  // namespace cobnut::cluster::walks
