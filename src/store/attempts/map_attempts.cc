#include "store/attempts/map_attempts.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/random.h"

namespace cobnut::store {

// After a restart, the numbers of changes go on from the last one that is left. So a higher order
// in the record names a step that is gone, and must not be taken for a new one.
void MapAttempts::begin_role(std::optional<AttemptRecord> inherited, bool is_last,
                             uint64_t last_number) {
  constexpr size_t kTermDigits = 16;
  *this = {};
  term_ = random_hex(kTermDigits);
  if (inherited) record_ = std::move(*inherited);
  record_.doubt_until =
      inherited && is_last ? std::min(record_.doubt_until, last_number) : last_number;
  for (size_t session = 0; session < kWriterSessions; session++) {
    counter_ = std::max(counter_, counter_of_attempt(record_.sessions[session].stored_id));
    std::optional<Attempt>& open = record_.sessions[session].open;
    if (!open) continue;
    std::erase_if(open->orders, [&](uint64_t order) { return order > last_number; });
    set_outcome(session, Outcome::kUnknown);
  }
}

void MapAttempts::note_doubt(uint64_t order) {
  record_.doubt_until = std::max(record_.doubt_until, order);
}

bool MapAttempts::holds_step(uint64_t order) const {
  for (size_t session = 0; session < kWriterSessions; session++) {
    const Attempt* const attempt = open(session);
    if (attempt != nullptr && outcomes_[session] != Outcome::kUnderWay &&
        std::ranges::binary_search(attempt->orders, order))
      return true;
  }
  return false;
}

// ---- An attempt

void MapAttempts::begin(size_t session, std::vector<uint64_t> orders) {
  ASSERT(open(session) == nullptr);  // O25: no step is sent again before its outcome is known
  std::ranges::sort(orders);
  record_.sessions[session].open = {attempt_id(term_, ++counter_), owns_rows(), std::move(orders)};
  outcomes_[session] = Outcome::kUnderWay;
}

const Attempt* MapAttempts::open(size_t session) const {
  const std::optional<Attempt>& attempt = record_.sessions[session].open;
  return attempt ? &*attempt : nullptr;
}

void MapAttempts::set_outcome(size_t session, Outcome outcome) {
  const Attempt& attempt = *open(session);
  if (outcome == Outcome::kUnknown && !attempt.uses_table) outcome = Outcome::kInDoubt;
  outcomes_[session] = outcome;
  if (outcome == Outcome::kUnknown) disown_rows();  // Only a new adoption ends a late commit.
  if (outcome == Outcome::kInDoubt && !attempt.orders.empty()) note_doubt(attempt.orders.back());
  if (outcome == Outcome::kStored && attempt.uses_table)
    record_.sessions[session].stored_id = attempt.id;
}

void MapAttempts::end(size_t session) {
  ASSERT(outcomes_[session] != Outcome::kUnderWay && outcomes_[session] != Outcome::kUnknown);
  record_.sessions[session].open.reset();
}

bool MapAttempts::has_outcome(Outcome outcome) const {
  for (size_t session = 0; session < kWriterSessions; session++) {
    if (open(session) != nullptr && outcomes_[session] == outcome) return true;
  }
  return false;
}

AttemptMark MapAttempts::mark_of(size_t session) const {
  const AttemptRecord::Session& own = record_.sessions[session];
  return {record_.rows_name, std::to_string(session), owner_, own.stored_id, own.open->id};
}

// ---- The rows

const std::string& MapAttempts::choose_rows(const std::string& name) {
  if (name != record_.rows_name && !has_outcome(Outcome::kUnknown)) {
    record_.rows_name = name;
    for (AttemptRecord::Session& session : record_.sessions) session.stored_id.clear();
  }
  return record_.rows_name;
}

MapAttempts::Finding MapAttempts::note_adoption(
    std::string owner, const std::array<std::string, kWriterSessions>& ids) {
  Finding finding = Finding::kAsExpected;
  for (size_t session = 0; session < kWriterSessions; session++) {
    const Finding of_row = compare_row(session, ids[session]);
    finding = std::max(finding, of_row);
    counter_ = std::max(counter_, counter_of_attempt(ids[session]));
    record_.sessions[session].stored_id = ids[session];
  }
  owner_ = std::move(owner);
  return finding;
}

MapAttempts::Finding MapAttempts::compare_row(size_t session, const std::string& id) {
  const std::string expected = record_.sessions[session].stored_id;
  const Attempt* const attempt = open(session);
  const bool is_of_attempt = attempt != nullptr && id == attempt->id;
  if (attempt != nullptr && outcomes_[session] == Outcome::kUnknown) {
    set_outcome(session, is_of_attempt    ? Outcome::kStored
                         : id == expected ? Outcome::kNotStored
                                          : Outcome::kInDoubt);
  }
  if (is_of_attempt || id == expected || expected.empty()) return Finding::kAsExpected;
  if (counter_of_attempt(id) == 0) return Finding::kNoRow;
  return counter_of_attempt(id) < counter_of_attempt(expected) ? Finding::kLostCommits
                                                               : Finding::kOtherWriter;
}

// If the table comes back, its row may have the id of an attempt that is in doubt now.
void MapAttempts::note_unusable_table() {
  disown_rows();
  for (size_t session = 0; session < kWriterSessions; session++) {
    if (open(session) == nullptr || outcomes_[session] != Outcome::kUnknown) continue;
    set_outcome(session, Outcome::kInDoubt);
    record_.sessions[session].stored_id.clear();
  }
}

}  // namespace cobnut::store
