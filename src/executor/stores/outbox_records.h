// The outbox is data (rule O6 of src/store/README.md). Each change of an entry is a record, which
// reaches the log, snapshots and Cobnut's replicas:
//
//   OUTBOX key PUT number kind expiry keeps text...   kind: string, hash, delete, expire or through
//   OUTBOX key ASIDE number reason                    an empty reason: the entry is sent again
//   OUTBOX key DONE number
//   OUTBOX key DONE 9223372036854775807 number scope expiry field...
//   OUTBOX key DONE 9223372036854775806 number
//
// The last two follow a PUT. No entry has their first numbers, so a version that does not know such
// a record skips it. One names the parts that clients have changed (O8): the scope is patch,
// create or replace, and expiry is 0 or 1. Without it, as in 0.1.0, the whole row is written. The
// other says that the row must exist (O16). Without it, as up to 0.4.0, a missing row is inserted.
//
// All functions REQUIRE that the shard of the key is held. `effects`: nullptr if nobody listens.
#pragma once

#include <span>
#include <string>

#include "command_api/changes/effects.h"
#include "server_state/server.h"

namespace cobnut {

constexpr Bytes kOutboxCommand = "OUTBOX";

// Replaces the entry of the key.
void put_outbox_entry(Server& server, const Key& key, uint64_t number,
                      std::shared_ptr<const RowChange> change, bool is_through, Effects* effects);
// These two REQUIRE that the key has an entry, and that `key` is no view into it.
void set_outbox_entry_aside(Server& server, const Key& key, Bytes reason, Effects* effects);
void remove_outbox_entry(Server& server, const Key& key, Effects* effects);
// Rule O9, for a start: sets aside the entries that have no store, or all if they come from a
// dump.rdb or a log snapshot. Returns the records for the log. REQUIRES: all shards are held.
std::string set_aside_at_start(Server& server, bool is_old_file);

// Replays a record. False: it is malformed.
bool apply_outbox_record(Server& server, std::span<const Bytes> argv, Effects* effects);
// Appends the records that make this entry, for a compaction or a snapshot.
void append_outbox_records(std::string& to, Bytes key, const OutboxEntry& entry);

}  // namespace cobnut
