// The outbox holds the changes that a store has yet to get, and is persisted like other data (rule
// O6 of src/store/README.md). Each change of an entry is a record, which reaches the AOF, snapshots
// and Cobnut's replicas:
//
//   OUTBOX key PUT number kind expiry keeps text...   kind: string, hash, delete, expire or through
//   OUTBOX key ASIDE number reason                    with an empty reason, the entry is sent again
//   OUTBOX key DONE number
//   OUTBOX key DONE 9223372036854775807 number scope expiry field...
//   OUTBOX key DONE 9223372036854775806 number
//   OUTBOX key DONE 9223372036854775805 number order previous kind scope expiry inserts part...
//   OUTBOX key DONE 9223372036854775804 order
//   OUTBOX key DONE 9223372036854775803 number [reason order kind count row... parts...]
//   OUTBOX key DONE 9223372036854775802 order edit
//   OUTBOX key DONE 9223372036854775801 order transaction time
//
// No entry has one of these large numbers, so a version that does not know a form skips it. The
// first three follow a PUT, which has the sum of all unsent changes.
//
//   ...807  names the parts that clients have changed (O8). Its scope is patch, create or replace,
//           and its expiry is 0 or 1. Without it, as in 0.1.0, the whole row is written.
//   ...806  says that the row must exist (O16). Without it, as up to 0.4.0, it may be inserted.
//   ...805  is the key's last step, which replaces those after the order `previous`. A part is a
//           field, what it has built on (nothing, null, value, null-sum or sum), and the old value.
//           Without it, as up to 0.5.0, the entry is one step whose order is unknown.
//   ...804  says that the store has the steps up to this order.
//   ...803  adds a displaced step to the entry (O29), or without a reason removes them all. The
//           `count` words of its row are those of a PUT from its kind on. Its parts are the words
//           of a step from its scope on.
//   ...802  follows a step that is held (O15). It also says how that step has edited a string or
//           a document: unknown, appends, assigns or adds (O29).
//   ...801  follows a step that deletes, or whose request has made an earlier change. It has the
//           number of that request's first change, and the Unix time of the step's last change.
//           Without it, as up to 0.7.0, the step is a request of its own, and a DEL is old.
//
// All functions REQUIRE that the shard of the key is held. `effects` is nullptr if changes are not
// being recorded.
#pragma once

#include <span>
#include <string>

#include "command_api/changes/effects.h"
#include "server_state/server.h"

namespace cobnut {

constexpr Bytes kOutboxCommand = "OUTBOX";

// While it exists, records are joined, so that a log or a replica has all of them or none.
class JoinedRecords {
 public:
  explicit JoinedRecords(Effects* effects) : effects_(effects) {
    if (effects_ != nullptr) effects_->begin_transaction();
  }
  ~JoinedRecords() {
    if (effects_ != nullptr) effects_->end_transaction();
  }
  JoinedRecords(const JoinedRecords&) = delete;
  JoinedRecords& operator=(const JoinedRecords&) = delete;

 private:
  Effects* const effects_;
};

// Creates or replaces the key's outbox entry.
void put_outbox_entry(Server& server, const Key& key, uint64_t number,
                      std::shared_ptr<const RowChange> change, bool is_through, Effects* effects);
// Makes this the last step of the key, after the step of the order `previous`.
// REQUIRES: put_outbox_entry() has just had its number and its row.
void put_outbox_step(Server& server, const Key& key, uint64_t previous, OutboxStep step,
                     Effects* effects);
// Removes the key's steps up to this order, which the store has taken or refused.
void remove_outbox_steps(Server& server, const Key& key, uint64_t order, Effects* effects);
// Records the entry again, after its steps were changed in place.
void record_outbox_entry(Server& server, const Key& key, Effects* effects);
// The next three functions REQUIRE that the key has an outbox entry, and that `key` does not point
// into that entry.
void set_displaced_steps(Server& server, const Key& key,
                         std::shared_ptr<const DisplacedSteps> displaced, Effects* effects);
void set_outbox_entry_aside(Server& server, const Key& key, Bytes reason, Effects* effects);
void remove_outbox_entry(Server& server, const Key& key, Effects* effects);
// At startup, sets aside the outbox entries that have no store (O9). If `is_old_file` says that
// they come from a dump.rdb or a log snapshot, it sets aside all entries. It also makes the numbers
// of old entries unique. Returns the records to append to the AOF. REQUIRES: all shards are held.
std::string set_aside_at_start(Server& server, bool is_old_file);

// Replays an OUTBOX record. Returns false if it is malformed.
bool apply_outbox_record(Server& server, std::span<const Bytes> argv, Effects* effects);
// Appends the records that recreate this entry, for a compaction or a snapshot.
void append_outbox_records(std::string& to, Bytes key, const OutboxEntry& entry);

}  // namespace cobnut
