// Tracks which batches of one map were sent to the database, and whether they have committed (O23
// to O25). An attempt is one try to send one batch. It is open until its result is processed. This
// class does no I/O and takes no lock. Owner: the writer's thread.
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
  // The outcome of the latest batch that a database session has sent.
  enum class Outcome : uint8_t {
    kUnderWay,
    kUnknown,  // The answer is lost. The SQL table cobnut_writers will show the outcome.
    kStored,
    kNotStored,
    kInDoubt,  // The answer is lost, and there is no way to learn the outcome.
  };

  // Resets this object when the node becomes master. `inherited` is the old master's record of sent
  // writes, and `is_last` says that the old master wrote no later record. `last_number` is the
  // sequence number of the newest change that this node has.
  void begin_role(std::optional<AttemptRecord> inherited, bool is_last, uint64_t last_number);

  // -- The pending writes. `order` is the sequence number of a write.
  bool is_in_doubt(uint64_t order) const { return order <= record_.doubt_until; }
  void note_doubt(uint64_t order);
  // Returns true if the write must not be sent again yet, because the result of its last batch is
  // unknown or still unprocessed.
  bool holds_step(uint64_t order) const;

  // -- One attempt to send a batch. `session` is 0 for the writer's first connection, and 1 for the
  // second, which it uses while a slow write occupies the first.
  // Opens an attempt for the writes with these sequence numbers. REQUIRES: open(session) is null.
  void begin(size_t session, std::vector<uint64_t> orders);
  const Attempt* open(size_t session) const;  // Returns the session's open attempt, or nullptr.
  Outcome outcome(size_t session) const { return outcomes_[session]; }
  // Records whether the session's batch has committed. kUnknown becomes kInDoubt if the batch
  // stores no id in the SQL table cobnut_writers, because the writer then has nothing to look up.
  void set_outcome(size_t session, Outcome outcome);
  void end(size_t session);  // REQUIRES: the pending writes already reflect the batch's result.
  bool has_outcome(Outcome outcome) const;  // whether any open attempt has this outcome
  // Returns the old and the new batch id for the session's row in the SQL table cobnut_writers.
  // REQUIRES: the open attempt has `uses_table` set.
  AttemptMark mark_of(size_t session) const;

  // -- The SQL table cobnut_writers has a row per map and session, with the id of the last batch.

  // Returns the name under which the map's rows are stored in that table, normally `name`. After a
  // change of name, it returns the old one until all batches sent under it have a known outcome.
  const std::string& choose_rows(const std::string& name);
  bool owns_rows() const { return !owner_.empty(); }
  void disown_rows() { owner_.clear(); }
  // The result of comparing a row's batch id with the expected id, from harmless to worst. If the
  // rows of the two sessions give different results, note_adoption() returns the worse one.
  enum class Finding : uint8_t { kAsExpected, kNoRow, kOtherWriter, kLostCommits };
  // Both functions resolve the batches whose replies were lost. note_adoption() looks for each
  // batch's id among the `ids` read from cobnut_writers. If that table cannot be used,
  // note_unusable_table() gives those batches the outcome kInDoubt.
  Finding note_adoption(std::string owner, const std::array<std::string, kWriterSessions>& ids);
  void note_unusable_table();

  // Returns the record to log for the next master. The caller must fill in `history` and `lineage`.
  const AttemptRecord& record() const { return record_; }

 private:
  Finding compare_row(size_t session, const std::string& id);

  AttemptRecord record_;
  std::array<Outcome, kWriterSessions> outcomes_{};
  std::string term_, owner_;
  uint64_t counter_ = 0;
};

}  // namespace cobnut::store
