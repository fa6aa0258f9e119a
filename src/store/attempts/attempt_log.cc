#include "store/attempts/attempt_log.h"

#include <utility>

#include "base/log.h"
#include "base/text.h"
#include "server_state/stores.h"

namespace cobnut::store {

// Returns true if the record comes from the most recent master. That master was either this node
// before a restart (same `lineage`), or the node that this one replicated (same replication id). An
// older record can survive, because a master of version 0.6.0 does not update the record.
bool AttemptLog::is_of_last_master(const AttemptRecord& record, uint64_t role_epoch) const {
  const std::string followed = server_.stores.promotion_in(role_epoch).history;
  return record.lineage == server_.stores.lineage.load() ||
         (!followed.empty() && record.history == followed);
}

// Loads the previous master's record of sent writes, and decides whether it is the latest one. A
// data directory that has moved may be an old backup. Its record is then trusted only if it has a
// batch id, because the writer can check that id against the SQL table cobnut_writers later.
void AttemptLog::inherit(uint64_t role_epoch, bool has_all_changes) {
  const Stores& stores = server_.stores;
  std::optional<AttemptRecord> record =
      AttemptRecord::parse(server_.replica_set_records.get(name_));
  if (record && !is_of_last_master(*record, role_epoch)) record.reset();
  bool is_last = record && has_all_changes;
  if (is_last && role_epoch == stores.first_role_epoch) {
    is_last = !context_.tenure.has_moved() || !record->sessions[0].stored_id.empty();
  } else if (is_last && stores.promotion_in(role_epoch).succession != Succession::kAll) {
    is_last = record->is_last_on_backups;
  }
  const OutboxUsage& usage = stores.outbox_of(server_.maps.table()->find(context_.store.name));
  if (!is_last && has_all_changes && records_attempts(context_.store) && usage.keys.load() > 0) {
    log::warning("store",
                 "the writer of '{}' cannot tell which pending writes its predecessor has sent, so "
                 "it may store some twice",
                 printable(context_.store.name));
  }
  attempts_.begin_role(std::move(record), is_last, stores.last_number());
  written_.reset();
}

std::string AttemptLog::current_text() const {
  if (!records_attempts(context_.store)) return {};
  AttemptRecord record = attempts_.record();
  const Replication* const replication = server_.replication.replication;
  record.history = replication != nullptr ? replication->stats().id : "";
  record.lineage = server_.stores.lineage.load();
  // A promoted replica may trust its copy of this record in two cases. (1) Each batch stores its id
  // in the SQL table cobnut_writers, so the replica can detect a batch that it has missed. (2) This
  // master sends no batch before its replicas have the record. Case 2 needs an AOF, because a
  // master without one stops waiting for slow replicas at shutdown (O5).
  record.is_last_on_backups =
      has_table || (server_.aof.on.load() && server_.backups.fails_on_indeterminate.load());
  return record.text();
}

bool AttemptLog::write(uint64_t role_epoch, bool is_awaited) {
  std::string text = current_text();
  if (text == written_) return true;
  bool may = false;
  const auto write_record = [&](Shard& shard, MapNumber, Effects* effects) {
    may = server_.replication.role_epoch.load() == role_epoch &&
          (!server_.hands_over() ||
           (is_awaited && server_.stores.batches.are_awaited(shard.keyspace.clock_ms())));
    if (may && !written_) context_.remove_records_of_gone_maps(AttemptRecord::kPrefix, effects);
    if (may && text != server_.replica_set_records.get(name_))
      server_.replica_set_records.set(effects, name_, text);
  };
  if (!context_.with_own_shard(0, write_record) || !may) return false;
  written_ = std::move(text);
  return true;
}

}  // namespace cobnut::store
