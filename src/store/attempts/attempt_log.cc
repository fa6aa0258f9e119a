#include "store/attempts/attempt_log.h"

#include <utility>

#include "base/log.h"
#include "base/text.h"

namespace cobnut::store {

// A master of version 0.6.0 sends batches, and leaves the record of its predecessor as it is. But
// it has a replication id of its own, and it removes the lineage from stores.conf.
bool AttemptLog::is_of_last_master(const AttemptRecord& record, uint64_t role_epoch) const {
  const std::string followed = server_.stores.promotion_in(role_epoch).history;
  return record.lineage == server_.stores.lineage.load() ||
         (!followed.empty() && record.history == followed);
}

// A directory that has moved may be an old copy, which only the table would show.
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
                 "the writer of '%s' cannot tell which pending writes its predecessor has sent, so "
                 "it may store some twice",
                 printable(context_.store.name).c_str());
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
  // A master without an AOF does not wait for its backups when it stops (O5).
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
    if (may && !written_) remove_records_of_gone_maps(effects);
    if (may && text != server_.replica_set_records.get(name_))
      server_.replica_set_records.set(effects, name_, text);
  };
  if (!context_.with_own_shard(0, write_record) || !may) return false;
  written_ = std::move(text);
  return true;
}

void AttemptLog::remove_records_of_gone_maps(Effects* effects) {
  for (const auto& [name, text] : server_.replica_set_records.all(AttemptRecord::kPrefix)) {
    const MapNumber map =
        server_.maps.in_force().find(Bytes(name).substr(AttemptRecord::kPrefix.size()));
    if (server_.stores.of(map) == nullptr) server_.replica_set_records.set(effects, name, {});
  }
}

}  // namespace cobnut::store
