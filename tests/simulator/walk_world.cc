// The steps of a walk, except elections: writes, streams, changes of the list, crashes.
#include "tests/simulator/walk.h"

namespace cobnut::cluster::walks {

const char* Walk::run() {
  constexpr int kSteps = 300;
  begin();
  for (int s = 0; s < kSteps && failure_ == nullptr; s++) step();
  if (failure_ == nullptr) judge_going_on();
  return failure_;
}

void Walk::begin() {
  copies_.resize(3 + below(3));
  const size_t listed = 2 + below(copies_.size() - 1);
  const size_t backup_count = one_in(4) ? 0 : 1 + below(listed - 1);
  backup_count_min_ = !one_in(2) || backup_count == 0 ? 1 : backup_count;
  is_stormy_ = one_in(3);
  is_mixed_ = backup_count == 0 || one_in(4);
  witnesses_.resize(3 + below(4));
  masters_ = !one_in(3) && witnesses_.size() >= 5 ? 0b11111 : 0b111;
  const CopyList list = {copy_ids((1U << listed) - 1), backup_count,
                         witness_ids(is_mixed_ && !one_in(2) ? 0 : masters_)};
  for (Copy& copy : copies_) copy.fsyncs_always = one_in(3);
  copies_[0].is_master = true;
  wins_[0] = {};
  write_roster(0, {{0, 1}, copy_id(0), copy_id(0), {list}});
  for (size_t i = 0; i < listed; i++) {
    copies_[i].log = {0};
    copies_[i].on_disk = 1;
  }
  say(copies_.size(), " nodes, ", listed, " copies, backup-count ", backup_count);
}

void Walk::step() {
  const size_t i = below(copies_.size());
  Copy& copy = copies_[i];
  const uint32_t what = below(121);
  const bool is_fault = (what >= 94 && what < 100) || what >= 118;
  if (has(dead_, i) || (is_calm_ && is_fault)) return;
  if (what < 12) {
    write(i);
  } else if (what < 45) {
    replicate(i);
  } else if (what < 48) {
    deliver_late();
  } else if (what < 54) {
    copy.on_disk = copy.log.size();
    copy.log_counts = true;
  } else if (what < 60) {
    change_list(i);
  } else if (what < 67) {
    ask(i);
  } else if (what < 82) {
    promise(i);
  } else if (what < 91) {
    count_votes();
  } else if (what < 94) {  // it hears of a newer master
    for (const Copy& other : copies_)
      if (other.is_master && other.epoch > copy.epoch) copy.is_master = false;
  } else if (what < 98) {
    crash(i);
  } else if (what < 100) {
    if (is(Flaw::kThaw) && !copy.is_master) copy.promise = Promise(copy.epoch);
  } else if (what < 108) {
    tell_witnesses(i);
  } else if (what < 118) {
    ask_witnesses();
  } else if (what < 120) {
    change_witness();
  } else {
    silent_ = one_in(3) ? 0 : below(1U << copies_.size());
  }
}

void Walk::write(size_t i) {
  Copy& master = copies_[i];
  if (!master.is_master) return;
  master.log.push_back(entries_.size());
  entries_.emplace_back();
  if (master.fsyncs_always && !one_in(2) && master.log_counts) master.on_disk = master.log.size();
  say(name(i), " writes, ", master.log.size());
  answer(i);
}

void Walk::write_roster(size_t i, Roster roster) {
  Copy& master = copies_[i];
  master.log.push_back(entries_.size());
  entries_.push_back(std::make_unique<const Roster>(std::move(roster)));
  sync_rosters(master);
  begin_round(master);
}

// Some of a master's stream reaches a copy, which acknowledges it.
void Walk::replicate(size_t to) {
  const size_t from = below(copies_.size());
  Copy& copy = copies_[to];
  Copy& master = copies_[from];
  if (has(silent_, to) || has(dead_, from) || !master.is_master || copy.is_master) return;
  const StreamPosition sent = acknowledged_by(master, Flaw::kSendEarly);
  if (sent == 0 || !copy.promise.follow(master.epoch)) return;
  copy.epoch = master.epoch;
  StreamPosition end = sent;
  if (!copy.log.empty() && copy.log.size() <= sent &&
      std::equal(copy.log.begin(), copy.log.end(), master.log.begin())) {
    end = copy.log.size() + below(sent - copy.log.size() + 1);
  } else {  // a full sync: the log begins anew, and counts when it is on disk
    if (copy.log_counts) copy.old_log.assign(copy.log.begin(), copy.log.begin() + copy.on_disk);
    copy.log_counts = false;
    copy.on_disk = 0;
  }
  if (!copy.is_whole && copy.met_epoch != master.epoch) {
    copy.met_epoch = master.epoch;
    copy.needed = is(Flaw::kWholeSoon) ? 0 : master.log.size();
  }
  copy.log.assign(master.log.begin(), master.log.begin() + end);
  sync_rosters(copy);
  if (!copy.is_whole && end >= copy.needed) {
    copy.is_whole = true;
    say(name(to), " is whole again");
  }
  if (copy.fsyncs_always && copy.log_counts && !one_in(2)) copy.on_disk = end;
  const StreamPosition told = acknowledged_by(copy, Flaw::kAckMemory);
  say(name(to), " has ", end, " of ", name(from), ", tells ", told);
  if (one_in(4)) return late_.push_back({master.epoch, to, told});
  master.acks.take(copy_id(to), told);
  answer(from);
}

void Walk::deliver_late() {
  if (late_.empty()) return;
  const auto at = late_.begin() + below(late_.size());
  const LateAck ack = *at;
  late_.erase(at);
  const size_t i = wins_[ack.epoch].who;
  if (!copies_[i].is_master || copies_[i].epoch != ack.epoch) return;
  copies_[i].acks.take(copy_id(ack.from), ack.position);
  answer(i);
}

void Walk::answer(size_t i) {
  const Copy& master = copies_[i];
  const StreamPosition first_roster = wins_[master.epoch].log.size() + 1;
  const StreamPosition position = acks_of(i).answerable(round_of(i).roster(), first_roster);
  if (position == 0) return;
  say(name(i), " answers up to ", position);
  judge_answer(master, std::min<StreamPosition>(position, master.log.size()));
}

// The master ends the change that it has begun, or begins one.
void Walk::change_list(size_t i) {
  if (!copies_[i].is_master) return;
  const Roster& roster = newest_roster(copies_[i].log);
  const Acknowledgements& acks = acks_of(i);
  if (is(Flaw::kHurry) ? roster.lists.size() > 1 : round_of(i).may_end_change(acks)) {
    counts_.changes_by_witnesses += round_of(i).is_answered(acks) ? 0 : 1;
    say(name(i), " ends the change");
    write_roster(i, roster.with_last_list());
    return answer(i);
  }
  std::optional<CopyList> list = choose_list(i);
  if (!list) return;
  say(name(i), " changes the list to the set ", set_of(list->copies), ", backup-count ",
      list->backup_count, ", witnesses ", set_of(list->witnesses));
  Roster next = roster.with_list(std::move(*list));
  if (is(Flaw::kOneList)) next = next.with_last_list();
  if (is(Flaw::kReplace) && next.lists.size() > 2) next.lists.erase(next.lists.end() - 2);
  write_roster(i, std::move(next));
  answer(i);
}

// Any list will do. In the calm the master only drops the copies that do not follow it.
std::optional<CopyList> Walk::choose_list(size_t i) {
  constexpr size_t kListsMax = 5;
  const Roster& roster = newest_roster(copies_[i].log);
  const CopyList& old = roster.lists.back();
  Set members = set_of(old.copies);
  if (is_calm_) {
    const Set silent = dead_ | with_later_promise(copies_[i]);
    if ((members & silent) == 0) return std::nullopt;
    return CopyList{copy_ids((members & ~silent) | 1U << i), old.backup_count, old.witnesses};
  }
  if (roster.lists.size() >= kListsMax) return std::nullopt;
  if (silent_ != 0 && !one_in(2)) {
    members &= ~silent_;
  } else {
    for (uint32_t times = 1 + below(2); times > 0; times--) members ^= 1U << below(copies_.size());
  }
  const size_t backup_count =
      !one_in(3) && old.backup_count > 0 ? old.backup_count : 1 + below(copies_.size() - 1);
  if (backup_count < backup_count_min_) return std::nullopt;
  return CopyList{copy_ids(members | 1U << i), backup_count,
                  witness_ids(is_mixed_ && one_in(3) ? 0 : masters_)};
}

// The newest roster of a master reaches some witnesses.
void Walk::tell_witnesses(size_t i) {
  Copy& master = copies_[i];
  if (!master.is_master) return;
  if (!is(Flaw::kWitnessesFirst) && !round_of(i).may_tell_witnesses(acks_of(i))) return;
  const Roster& roster = newest_roster(master.log);
  for (size_t w = 0; w < witnesses_.size(); w++) {
    WitnessNode& witness = witnesses_[w];
    if (witness.is_gone || !one_in(2)) continue;
    const Promise promise = witness.state.promise;
    if (is(Flaw::kNoFence)) witness.state.promise = Promise();
    const bool is_stored = witness.state.store(roster.version);
    if (is(Flaw::kNoFence)) witness.state.promise = promise;
    if (!is_stored) continue;
    if (witness.state.known == roster.version) witness.roster = &roster;
    master.round.take_stored(witness_id(w), roster.version);
    say("witness ", w, " knows roster ", roster.version.serial, " of ", name(i));
  }
}

// A witness crashes, or another node becomes a master of the cluster in its place.
void Walk::change_witness() {
  const size_t w = below(witnesses_.size());
  if (one_in(3)) {
    if (is(Flaw::kWitnessForgets)) witnesses_[w] = WitnessNode();
    if (one_in(10)) witnesses_[w].is_gone = true;  // without its disk it has a new id
    return;
  }
  const size_t other = below(witnesses_.size());
  if (!has(masters_, w) || has(masters_, other)) return;
  masters_ ^= 1U << w | 1U << other;
  say("the masters are the set ", masters_);
}

// What was not on disk may be gone, or the disk itself.
void Walk::crash(size_t i) {
  Copy& copy = copies_[i];
  const bool is_emptied = one_in(10) || !copy.log_counts;
  if (is_emptied || !copy.fsyncs_always) {
    const bool is_too_many = has_too_many_lost(i);
    if (!is_stormy_ && (is_too_many || (copy.is_whole && with_lost_end() >= backup_count_min_)))
      return;
    is_broken_ = is_broken_ || is_too_many;
  }
  if (!is_emptied) {
    copy.log.resize(copy.on_disk + below(copy.log.size() - copy.on_disk + 1));
  } else if (is(Flaw::kOldLog) && !copy.log_counts) {
    copy.log = copy.old_log;
  } else {
    copy.log.clear();
  }
  copy.on_disk = copy.log.size();
  copy.log_counts = true;
  copy.met_epoch.reset();
  if (!copy.fsyncs_always || copy.log.empty()) copy.is_whole = false;
  if (is(Flaw::kForgetPromise)) copy.promise = Promise(copy.epoch);
  std::erase_if(attempts_, [i](const Attempt& attempt) { return attempt.who == i; });
  say(name(i), " crashes, ", copy.log.size(), " are left", copy.is_whole ? ", whole" : "");

  copy.is_master = copy.is_master && (copy.is_whole || is(Flaw::kMasterStays)) &&
                   copy.log.size() > wins_[copy.epoch].log.size();
  if (!copy.is_master) return;
  copy.is_whole = true;
  copy.acks = {};
  if (copy.round.roster().version != newest_roster(copy.log).version) begin_round(copy);
  if (!has_all_answered(copy.log, copy.epoch + 1))
    failure_ = "an answered write is missing at the restarted master";
}

}  // namespace cobnut::cluster::walks
