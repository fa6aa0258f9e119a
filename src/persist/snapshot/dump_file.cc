#include "persist/snapshot/dump_file.h"

#include <algorithm>

#include "base/log.h"
#include "command_api/changes/record_content.h"
#include "executor/replay.h"
#include "executor/tier/loading.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/scopes.h"
#include "keyspace/table/scan.h"
#include "keyspace/upkeep.h"
#include "keyspace/values/collection.h"
#include "memory/large.h"
#include "persist/cold_faults.h"
#include "persist/file_bytes.h"
#include "persist/log_reserve.h"
#include "persist/snapshot/cold_key_writer.h"
#include "rdb/codec.h"
#include "rdb/file_reader.h"
#include "rdb/file_writer.h"
#include "rdb/member_range.h"
#include "rdb/sliced_record.h"
#include "server_state/compression.h"
#include "server_state/missing_indexes.h"

namespace cobnut {
namespace {

constexpr size_t kRecordsBytes = 1 << 20;  // written at once
constexpr size_t kKeysOfScan = 256;

// Whether SAVE writes the value in slices, so that it is never in memory twice. A hash, a set or a
// sorted set cannot have a second observer beside a full sync.
bool is_saved_in_slices(const Entry& entry, Keyspace& keyspace) {
  return rdb::SlicedRecord::suits(entry, keyspace) &&
         plain_collection_bytes(entry) > kRecordsBytes &&
         !(rdb::has_member_ranges(entry) && entry.collection()->is_observed());
}

// `records` may have earlier keys, and is empty afterwards.
Status write_slices(rdb::SlicedRecord& record, int db, rdb::FileWriter& file,
                    rdb::KeyRecords& records) {
  constexpr int64_t kSliceUs = 1000;
  Status done = file.add(db, records);
  for (bool is_cut = true; is_cut; is_cut = records.is_cut()) {
    records.clear();
    if (!done.ok()) {
      record.abandon();
      return done;
    }
    record.take_slice(kSliceUs, &records);
    done = file.add(db, records);
  }
  records.clear();
  return done;
}

// Cold keys are written between two scans, since a damaged one may be evicted.
Status write_table(Keyspace& keyspace, int db, rdb::FileWriter& file, rdb::KeyRecords& records,
                   ColdKeyWriter& cold_writer) {
  Status done = Ok{};
  ColdKeys cold;
  const auto save = [&](Bytes key, const Entry& entry) {
    if (entry.is_cold()) {
      cold.emplace_back(keyspace, db, entry);
    } else if (is_saved_in_slices(entry, keyspace)) {
      if (!done.ok()) return;
      const auto sliced = rdb::SlicedRecord::of(key, entry, keyspace, keyspace.now_ms(),
                                                file.form(), [](int64_t) {});
      done = write_slices(*sliced, db, file, records);
    } else {
      records.add(key, entry, keyspace, keyspace.now_ms());
    }
    if (records.size() < kRecordsBytes || !done.ok()) return;
    done = file.add(db, records);
    records.clear();
  };
  const uint64_t end = scan_cursor_at(keyspace.first_slot() + keyspace.slot_count());
  uint64_t cursor = scan_cursor_at(keyspace.first_slot());
  do {
    cursor = keyspace.reader(db).scan(cursor, kKeysOfScan, save);
    while (done.ok() && !cold.empty()) done = cold_writer.take_some(cold);
  } while (done.ok() && cursor != end);
  return done;
}

Status write_database(Server& server, int db, bool includes_expired, rdb::FileWriter& file,
                      rdb::KeyRecords& records, ColdKeyWriter& cold) {
  for (Shard* shard : server.shards) {
    Keyspace& keyspace = shard->keyspace;
    const IgnoreExpiry still(keyspace, includes_expired || keyspace.is_in_import_mode());
    RETURN_IF_ERROR(write_table(keyspace, db, file, records, cold));
  }
  RETURN_IF_ERROR(file.add(db, records));
  records.clear();
  return cold.flush();
}

// What a load has seen of the keys so far.
struct Tally {
  // Notes a collection without elements, which bugs of old servers have left in files. Redis and
  // Valkey leave them out too.
  void note_empty(Bytes key) {
    constexpr uint64_t kNamed = 10;
    if (++empties <= kNamed) {
      log::warning("save", "a key whose value has no elements is skipped: {}",
                   log::user_data(key, 128));
    } else if (empties == kNamed + 1) {
      log::warning("save", "there are more such keys");
    }
  }

  uint64_t empties = 0;
  uint64_t expired = 0;
  bool keeps_all = true;  // nothing can have been left out as expired
};

// False: the value is malformed, there is no memory, or the key is there already.
bool store_loaded_key(Server& server, const rdb::FileKey& file_key, rdb::Reader& in,
                      const DumpLoadOptions& how, Tally* tally) {
  const Key key(file_key.name);
  Keyspace& keyspace = server.shards.of(key.position).keyspace;
  const bool is_replica = server.replication.is_replica.load();
  const bool keeps_expired = is_replica || (how.origin != nullptr && file_key.has_origin);
  const bool is_expired = file_key.expiry_ms != -1 && file_key.expiry_ms <= keyspace.now_ms();
  tally->expired += is_expired && !is_replica && !keyspace.is_in_import_mode();
  tally->keeps_all &= keeps_expired;
  if (keeps_expired) keyspace.leave_expiry_to_master(true);
  const IgnoreExpiry still(keyspace, keeps_expired || keyspace.is_in_import_mode());
  const ModeScope as_saved(Keyspace::kWithoutMapTtl, keyspace);
  server.shards.of(key.position).repacker.compress_loaded();  // first, as in log_applier.cc
  rdb::Loaded loaded(keyspace, file_key.db, key.bytes);
  if (!rdb::load(in, file_key.type, server.options.current(), loaded)) {
    if (loaded.empty) tally->note_empty(file_key.name);
    return loaded.empty;
  }
  if (file_key.expiry_ms != -1 && file_key.expiry_ms <= keyspace.now_ms()) return true;
  const Found old = keyspace.peek(file_key.db, key);
  if (old && !how.replaces) return false;
  const int64_t expiry_ms = file_key.expiry_ms == -1 ? kNoExpiry : file_key.expiry_ms;
  if (keyspace.put(file_key.db, key, old, loaded.value, expiry_ms, Event::kNone) !=
      WriteResult::kOk)
    return false;
  loaded.stored();
  keyspace.set_access_history(keyspace.peek(file_key.db, key), file_key.use);
  if (file_key.stays) keyspace.set_sticky(file_key.db, key, keyspace.peek(file_key.db, key), true);
  if (file_key.has_map_ttl) keyspace.set_map_ttl(file_key.db, key, true);
  // DEBUG RELOAD may have a recorder, which needs all values when the command ends.
  if (server.tier == nullptr || keyspace.has_recorder()) return true;
  demote_if_forced(keyspace, file_key.db, key);
  server.shards.of(key.position).publish_memory();
  demote_published(server, server.shards.all());
  return true;
}

}  // namespace

// As in Redis, a dump says how keys are used only if a policy goes by that.
rdb::FileForm dump_form(const Options& options) {
  const std::string& policy = options.maxmemory_policy;
  const auto goes_by_uses = [](const MapDefinition& map) {
    return map.tier || map.eviction == MapEviction::kLru || map.eviction == MapEviction::kLfu;
  };
  return {.compressed = options.rdbcompression,
          .summed = options.rdbchecksum,
          .uses = policy.ends_with("lru") || policy.ends_with("lfu") || policy.ends_with("lrm") ||
                  std::ranges::any_of(options.maps, goes_by_uses),
          .backlen = rdb::default_backlen(options)};
}

std::string dump_path(const Options& options) {
  return options.dbfilename.empty() ? std::string() : options.dir + "/" + options.dbfilename;
}

std::vector<std::string> libraries_now(const Server& server) {
  return server.saving.libraries ? server.saving.libraries() : std::vector<std::string>();
}

void drop_everything(Server& server) {
  for (const std::unique_ptr<SideData>& kind : server.side_data) kind->clear(nullptr);
  for (Shard* shard : server.shards) shard->keyspace.flush_all();
  server.search->follow();
  free_dropped(server);
}

void free_dropped(Server& server) {
  for (Shard* shard : server.shards) {
    while (shard->keyspace.upkeep().free_piece()) {
    }
  }
}

rdb::Origin origin_now(const Server& server) {
  const Replication* const replication = server.replication.replication;
  const auto checkpoint = replication == nullptr ? std::nullopt : replication->checkpoint_of_keys();
  return checkpoint ? rdb::Origin{checkpoint->id, checkpoint->offset, checkpoint->db}
                    : rdb::Origin();
}

void write_origin(rdb::FileWriter& file, const rdb::Origin& origin) {
  if (!origin.is_whole()) return;
  for (const auto& [name, value] : origin.aux_fields()) file.add_aux_field(name, value);
}

namespace {

Status write_dump_at(Server& server, const std::string& path, const rdb::Origin& origin) {
  const rdb::FileForm form = dump_form(server.options.current());
  auto file = rdb::FileWriter::create(path, form);
  RETURN_IF_ERROR(file);
  // At a shutdown the log is complete, and needs no more room.
  if (server.lifecycle.phase() != Phase::kLastSave)
    (*file)->keep_free(snapshot_reserve(server.options.current(), server.aof));
  const bool includes_expired = origin.is_whole();
  write_origin(**file, origin);
  SideDataCopy(server.side_data, server.shards.size()).save(**file);
  rdb::KeyRecords records(form);
  bool lacks_keys = false;
  ColdKeyWriter cold(**file, form, [&](const ColdKey& key, tier::Fault fault) {
    lacks_keys = true;
    return evict_unreadable(server, key.db, key.stub.entry(), fault);
  });
  for (int db = 0; db < server.shards[0]->keyspace.databases(); db++) {
    RETURN_IF_ERROR(write_database(server, db, includes_expired, **file, records, cold));
  }
  // The origin precedes the evictions, and after the last save no replica may hear of them.
  if (lacks_keys && origin.is_whole()) {
    file->reset();
    return write_dump_at(server, path, {});
  }
  const Status finished = (*file)->finish();
  return finished.ok() ? (*file)->replace() : finished;
}

Status accept_unsupported(Server& server, const rdb::UnsupportedKeys& unsupported,
                          const DumpLoadOptions& how) {
  if (unsupported.keys() > 0) {
    if (!how.skips_unsupported && !server.options.current().skip_unsupported_keys)
      return Error{unsupported.refusal()};
    log::warning("save", "skip-unsupported-keys has left out keys: {}",
                 unsupported.describe("The next save will lack them too"));
  }
  server.saving.keys_skipped.store(unsupported.keys());
  return Ok{};
}

Result<rdb::FileInfo> load_bytes(Server& server, rdb::FileInput& file, const DumpLoadOptions& how,
                                 rdb::Follows follows) {
  Status has_database = Ok{};
  Tally tally;
  for (Shard* shard : server.shards) shard->publish_memory();  // a flush may have come before
  const auto key = [&](const rdb::FileKey& file_key, rdb::Reader& in) {
    delay_load(server, how.goes_on);
    if (how.goes_on && !how.goes_on()) return false;
    has_database = check_database(file_key.db, server.shards[0]->keyspace.databases());
    return has_database.ok() && store_loaded_key(server, file_key, in, how, &tally);
  };
  const auto progress = [&](const rdb::FileInfo& so_far) {
    server.saving.loading_used_memory.store(so_far.used_memory);
    if (how.progress) how.progress(so_far.bytes);
  };
  auto info = rdb::read_file(file, key, progress, follows);
  RETURN_IF_ERROR(has_database);
  if (!info.ok()) return info;
  RETURN_IF_ERROR(accept_unsupported(server, info->unsupported, how));
  for (const std::string& module : info->skipped_modules) {
    log::warning("save",
                 "the auxiliary data of the module type {} are skipped, because this server lacks "
                 "the module",
                 module);
  }
  server.compression.end_loading();
  server.saving.keys_expired.store(tally.expired);
  server.saving.keys_loaded.store(info->keys - tally.expired);
  if (how.origin != nullptr && tally.keeps_all) *how.origin = info->origin;
  for (const std::unique_ptr<SideData>& kind : server.side_data) {
    RETURN_IF_ERROR(kind->load(*info, how.replaces));
  }
  MissingIndexes(server.replica_set_records).add(info->foreign_indexes);
  return info;
}

}  // namespace

Status write_dump(Server& server, const std::string& path) {
  return write_dump_at(server, path, origin_now(server));
}

Result<uint64_t> load_dump(Server& server, const std::string& path, const DumpLoadOptions& how) {
  auto file = FileBytes::open(path);
  if (!file.ok()) return Error{path + ": " + file.error()};
  auto keys = load_dump(server, **file, how);
  if (!keys.ok()) return Error{path + ": " + keys.error()};
  return keys;
}

Result<uint64_t> load_dump(Server& server, rdb::FileInput& file, const DumpLoadOptions& how) {
  server.saving.loading_bytes.store(file.all().size());
  auto info = load_bytes(server, file, how, rdb::Follows::kNothing);
  RETURN_IF_ERROR(info);
  return info->keys;
}

// Each value is made in a keyspace of its own, and dropped.
Result<rdb::FileInfo> check_dump(Server& server, rdb::FileInput& file,
                                 const std::function<bool()>& goes_on) {
  const int databases = server.shards[0]->keyspace.databases();
  Keyspace scratch(0, kSlots, 1, server.pages, large_allocator(AllocatorKind::kPooled), 0);
  // A queue that fits only compressed must not take its plain size here.
  const bool compresses = server.maps.table()->sets().compressed != 0 ||
                          server.options.current().list_compress_depth != 0;
  Status has_database = Ok{};
  const auto key = [&](const rdb::FileKey& file_key, rdb::Reader& in) {
    if (!goes_on()) return false;
    has_database = check_database(file_key.db, databases);
    rdb::Loaded loaded(scratch);
    if (compresses) loaded.plain_depths = {.list = 1, .stream = 1};
    return has_database.ok() &&
           (rdb::load(in, file_key.type, server.options.current(), loaded) || loaded.empty);
  };
  auto info = rdb::read_file(file, key);
  RETURN_IF_ERROR(has_database);
  RETURN_IF_ERROR(info);
  RETURN_IF_ERROR(check_database(info->origin.db, databases));
  return info;
}

Result<rdb::FileInfo> load_dump_part(Server& server, rdb::FileInput& file) {
  return load_bytes(server, file, {}, rdb::Follows::kOtherData);
}

}  // namespace cobnut
