#include "store/attempts/map_attempts.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/random.h"

namespace cobnut::store {

// The old master's record of sent writes may list sequence numbers above `last_number`. A crash or
// failover has lost those writes, and new writes will reuse their numbers. So the numbers are
// erased from the record, or the new writes would count as already sent.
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
  // The session's previous batch must have a known outcome, or a write could be stored twice (O25).
  ASSERT(open(session) == nullptr);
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
  // A batch whose reply is lost may still commit. After disown_rows(), the writer stores a new
  // owner id in the SQL table cobnut_writers. That fences the batch, which has the old owner id.
  if (outcome == Outcome::kUnknown) disown_rows();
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

// ---- The map's rows in the SQL table cobnut_writers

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

// Without the SQL table cobnut_writers, nobody can tell whether an unanswered batch has committed.
// So the id that the table should hold (`stored_id`) is unknown, and is cleared. Otherwise, once
// the table works again, that batch's id would be mistaken for a write by another server.
void MapAttempts::note_unusable_table() {
  disown_rows();
  for (size_t session = 0; session < kWriterSessions; session++) {
    if (open(session) == nullptr || outcomes_[session] != Outcome::kUnknown) continue;
    set_outcome(session, Outcome::kInDoubt);
    record_.sessions[session].stored_id.clear();
  }
}

}  // namespace cobnut::store
