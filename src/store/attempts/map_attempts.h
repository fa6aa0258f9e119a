// What a writer knows of its attempts to send the steps of one map: which ones are open, which id
// each row of cobnut_writers has, and which steps are in doubt (O23 to O25). It does no I/O and
// takes no lock. Owner: the writer's thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/attempts/attempt_record.h"

namespace cobnut::store {

class MapAttempts {
 public:
  // The outcome of a session's open attempt.
  enum class Outcome : uint8_t {
    kUnderWay,
    kUnknown,  // The answer is lost, and the table will tell.
    kStored,
    kNotStored,
    kInDoubt,  // The answer is lost, and nothing can tell.
  };

  // Begins a role. `inherited` is the record of the master whose data this node has, if that kept
  // one, and `is_last` says that it has written no later one. No step has an order above
  // `last_number`.
  void begin_role(std::optional<AttemptRecord> inherited, bool is_last, uint64_t last_number);

  // -- The steps
  bool is_in_doubt(uint64_t order) const { return order <= record_.doubt_until; }
  void note_doubt(uint64_t order);
  // Returns true if the step belongs to an open attempt that has no answer to wait for.
  bool holds_step(uint64_t order) const;

  // -- An attempt. `session` is 0, or 1 beside a slow write.
  // REQUIRES: the session has no open attempt.
  void begin(size_t session, std::vector<uint64_t> orders);
  const Attempt* open(size_t session) const;  // nullptr if there is none
  Outcome outcome(size_t session) const { return outcomes_[session]; }
  // The outcome kUnknown becomes kInDoubt if the attempt has not used the table.
  void set_outcome(size_t session, Outcome outcome);
  void end(size_t session);  // REQUIRES: the outcome is known, and the outbox shows it.
  bool has_outcome(Outcome outcome) const;  // whether any open attempt has it
  // Returns what the attempt's transaction must do to its row. REQUIRES: it uses the table.
  AttemptMark mark_of(size_t session) const;

  // -- The rows in cobnut_writers
  // Chooses the rows that the next adoption takes, and returns their name. If the writer has got a
  // new name, the old rows still tell the outcome of an open attempt.
  const std::string& choose_rows(const std::string& name);
  bool owns_rows() const { return !owner_.empty(); }
  void disown_rows() { owner_.clear(); }
  // How the ids in the rows compare with the expected ones. A later value says more.
  enum class Finding : uint8_t { kAsExpected, kNoRow, kOtherWriter, kLostCommits };
  // These two give each attempt that was kUnknown its outcome.
  Finding note_adoption(std::string owner, const std::array<std::string, kWriterSessions>& ids);
  void note_unusable_table();

  // The caller fills in who has written the record.
  const AttemptRecord& record() const { return record_; }

 private:
  Finding compare_row(size_t session, const std::string& id);

  AttemptRecord record_;
  std::array<Outcome, kWriterSessions> outcomes_{};
  std::string term_, owner_;
  uint64_t counter_ = 0;
};

}  // namespace cobnut::store
