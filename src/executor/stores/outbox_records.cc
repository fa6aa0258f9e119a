#include "executor/stores/outbox_records.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "command_api/changes/record.h"

namespace cobnut {
namespace {

struct ChangeName {
  Bytes name;
  RowChange::Kind change;
  StoreRow::Kind row;
};
constexpr ChangeName kChangeNames[] = {
    {"string", RowChange::Kind::kPut, StoreRow::Kind::kString},
    {"hash", RowChange::Kind::kPut, StoreRow::Kind::kHash},
    {"delete", RowChange::Kind::kDelete, StoreRow::Kind::kAbsent},
    {"expire", RowChange::Kind::kExpire, StoreRow::Kind::kAbsent}};
constexpr Bytes kThrough = "through";
constexpr size_t kNumberAt = 3, kKindAt = 4, kTextsAt = 7;
constexpr Bytes kPartsMark = "9223372036854775807", kNeedsRowMark = "9223372036854775806";
constexpr Bytes kScopeNames[] = {"whole", "patch", "create", "replace"};  // by RowChange::Scope
constexpr size_t kPartsNumberAt = 4, kScopeAt = 5, kFieldsAt = 7;

// Calls write(std::span<const Bytes>) with the PUT record. The record of a write-through entry has
// no value, because no client was told yet that it is stored.
template <typename F>
void with_put_args(Bytes key, const OutboxEntry& entry, F write) {
  const std::string number = std::to_string(entry.number);
  std::vector<Bytes> argv = {kOutboxCommand, key, "PUT", number, kThrough};
  if (entry.is_through) return write(argv);
  const RowChange& change = *entry.change;
  argv[kKindAt] = std::ranges::find_if(kChangeNames, [&](const ChangeName& each) {
                    return each.change == change.kind && each.row == change.row.kind;
                  })->name;
  const std::string expiry = to_text(change.row.expiry_ms);
  argv.insert(argv.end(), {expiry, change.keeps_expiry ? "1" : "0"});
  argv.insert(argv.end(), change.row.texts.begin(), change.row.texts.end());
  write(argv);
}

// Calls `write` with the record that names the changed parts. A new string with its expiry is the
// whole row, and needs no such record.
template <typename F>
void with_parts_args(Bytes key, const OutboxEntry& entry, F write) {
  if (entry.is_through) return;
  const RowChange& change = *entry.change;
  const bool is_whole_string = change.row.kind == StoreRow::Kind::kString &&
                               !change.fields.empty() &&
                               (change.expiry_number != 0 || change.keeps_expiry);
  if (change.kind != RowChange::Kind::kPut || change.scope == RowChange::Scope::kWhole ||
      is_whole_string)
    return;
  const std::string number = std::to_string(entry.number);
  std::vector<Bytes> argv = {kOutboxCommand,
                             key,
                             "DONE",
                             kPartsMark,
                             number,
                             kScopeNames[static_cast<size_t>(change.scope)],
                             change.expiry_number != 0 ? "1" : "0"};
  for (const auto& field : change.fields) argv.emplace_back(field.first);
  write(argv);
}

// Calls `write` with each record that follows a PUT.
template <typename F>
void with_further_args(Bytes key, const OutboxEntry& entry, F write) {
  with_parts_args(key, entry, write);
  if (entry.is_through || !entry.change->needs_row()) return;
  const std::string number = std::to_string(entry.number);
  const Bytes argv[] = {kOutboxCommand, key, "DONE", kNeedsRowMark, number};
  write(argv);
}

// nullptr: the arguments are malformed.
std::shared_ptr<const RowChange> change_in(std::span<const Bytes> argv, uint64_t number) {
  const auto* const name = std::ranges::find(kChangeNames, argv[kKindAt], &ChangeName::name);
  if (name == std::end(kChangeNames) || argv.size() < kTextsAt) return nullptr;
  const std::optional<int64_t> expiry_ms = parse_int(argv[kKindAt + 1]);
  const size_t texts = argv.size() - kTextsAt;
  const bool fits = name->row == StoreRow::Kind::kHash
                        ? texts % 2 == 0
                        : texts == (name->row == StoreRow::Kind::kString);
  if (!expiry_ms || !fits) return nullptr;
  return std::make_shared<const RowChange>(
      RowChange{.kind = name->change,
                .row = {name->row, {argv.begin() + kTextsAt, argv.end()}, *expiry_ms},
                .keeps_expiry = argv[kKindAt + 2] == "1",
                .insert_number = number});
}

// For a record that follows a PUT. Calls amend(RowChange&, number). False: the arguments are
// malformed.
template <typename F>
bool amend_outbox_entry(Server& server, std::span<const Bytes> argv, Effects* effects, F amend) {
  if (argv.size() <= kPartsNumberAt) return false;
  const std::optional<uint64_t> number = parse_uint(argv[kPartsNumberAt]);
  if (!number) return false;
  const Key key(argv[1]);
  Outbox& outbox = server.shards.of(key.position).outbox;
  const OutboxEntry* const entry = outbox.find(key.bytes);
  if (entry == nullptr || entry->number != *number || entry->change == nullptr) return true;
  RowChange change = *entry->change;
  amend(change, *number);
  outbox.edit(key, [&](OutboxEntry& own) {
    own.change = std::make_shared<const RowChange>(std::move(change));
  });
  if (effects != nullptr) effects->write_outbox(argv);
  return true;
}

bool apply_parts(Server& server, std::span<const Bytes> argv, Effects* effects) {
  if (argv.size() < kFieldsAt) return false;
  const auto* const scope = std::ranges::find(kScopeNames, argv[kScopeAt]);
  if (scope == std::end(kScopeNames)) return false;
  return amend_outbox_entry(server, argv, effects, [&](RowChange& change, uint64_t number) {
    change.scope = static_cast<RowChange::Scope>(scope - kScopeNames);
    change.scope_number = number;
    change.expiry_number = argv[kScopeAt + 1] == "1" ? number : 0;
    for (const Bytes field : argv.subspan(kFieldsAt)) change.fields.emplace(field, number);
  });
}

}  // namespace

void put_outbox_entry(Server& server, const Key& key, uint64_t number,
                      std::shared_ptr<const RowChange> change, bool is_through, Effects* effects) {
  ASSERT(change != nullptr || is_through);  // O6: only write-through is recorded without its value
  Shard& shard = server.shards.of(key.position);
  const MapNumber map = server.maps.in_force().match(0, key.bytes);
  const Store* const store = server.stores.of(map);
  shard.fetches.note_change(key.bytes, change.get());  // O3, also for a key that is not in memory
  const uint64_t first_number = effects != nullptr ? effects->first_outbox_number(number) : number;
  shard.outbox.edit(key, [&](OutboxEntry& entry) {
    const bool is_first = entry.number == 0 || !entry.set_aside.empty();
    if (is_first) {
      entry.since_ms = shard.keyspace.clock_ms();
      entry.since_number = first_number;
      entry.retry_state = {};
    }
    const bool deletes = change != nullptr && change->kind == RowChange::Kind::kDelete;
    if (is_first || (deletes && !entry.is_delete())) entry.order = number;
    if (!deletes && entry.first_write == 0) entry.first_write = number;
    entry.retry_state.retry_ms = 0;
    entry.number = number;
    entry.change = std::move(change);
    entry.is_through = is_through;
    entry.set_aside.clear();
    entry.is_stale = false;
    entry.map = store != nullptr && store->writes() ? map : kNoMap;
    entry.answer = OutboxEntry::Answer::kNone;
    if (effects == nullptr) return;
    with_put_args(key.bytes, entry,
                  [&](std::span<const Bytes> argv) { effects->write_outbox(argv, &key); });
    with_further_args(key.bytes, entry,
                      [&](std::span<const Bytes> argv) { effects->write_outbox(argv); });
  });
  shard.publish_all_memory();
}

void set_outbox_entry_aside(Server& server, const Key& key, Bytes reason, Effects* effects) {
  Shard& shard = server.shards.of(key.position);
  shard.fetches.cancel(key.bytes);  // this changes whether the entry stands in for the row
  shard.outbox.edit(key, [&](OutboxEntry& entry) {
    ASSERT(entry.number != 0);  // the entry was there
    const std::string number = std::to_string(entry.number), text(reason);
    const Bytes argv[] = {kOutboxCommand, key.bytes, "ASIDE", number, text};
    if (effects != nullptr) effects->write_outbox(argv);
    if (entry.is_outdated() && text.empty()) shard.origins.set(key.bytes, {});  // O17
    entry.set_aside = text;
    entry.answer = OutboxEntry::Answer::kNone;
    if (text.empty() || entry.is_outdated()) entry.retry_state = {};
  });
}

void remove_outbox_entry(Server& server, const Key& key, Effects* effects) {
  Shard& shard = server.shards.of(key.position);
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  const std::string number = std::to_string(entry.number);
  const Bytes argv[] = {kOutboxCommand, key.bytes, "DONE", number};
  if (effects != nullptr) effects->write_outbox(argv);
  // A load may have read the older row. A reload has the change, which holds only if it is stored.
  const bool is_stored = entry.answer == OutboxEntry::Answer::kStored && !entry.lacks_defaults;
  is_stored ? shard.fetches.cancel_unless_reloads(key.bytes) : shard.fetches.cancel(key.bytes);
  shard.outbox.erase(key.bytes);
  shard.publish_all_memory();
}

std::string set_aside_at_start(Server& server, bool is_old_file) {
  std::string records;
  for (const Shard* shard : server.shards) {
    for (const auto& [key, entry] : shard->outbox.entries()) {
      if (entry.change == nullptr || entry.is_outdated()) continue;
      if (!is_old_file && entry.map != kNoMap) continue;
      set_outbox_entry_aside(server, Key(key),
                             is_old_file ? outdated::kOldFile : outdated::kNoStore, nullptr);
      append_outbox_records(records, key, entry);
    }
  }
  return records;
}

// During a compaction, a record may come before the copy of its entry.
bool apply_outbox_record(Server& server, std::span<const Bytes> argv, Effects* effects) {
  const uint64_t number = argv.size() > kNumberAt ? parse_uint(argv[kNumberAt]).value_or(0) : 0;
  if (number == 0 || number > INT64_MAX) return false;
  if (argv[2] == "DONE" && argv[kNumberAt] == kPartsMark) return apply_parts(server, argv, effects);
  if (argv[2] == "DONE" && argv[kNumberAt] == kNeedsRowMark) {
    return amend_outbox_entry(server, argv, effects,
                              [](RowChange& change, uint64_t) { change.insert_number = 0; });
  }
  const Key key(argv[1]);
  if (argv[2] == "PUT" && argv.size() > kKindAt) {
    const bool is_through = argv[kKindAt] == kThrough;
    std::shared_ptr<const RowChange> change = is_through ? nullptr : change_in(argv, number);
    if (!is_through && change == nullptr) return false;
    server.shards.of(key.position).outbox.expect_entry();
    server.stores.note_number(number);
    put_outbox_entry(server, key, number, std::move(change), is_through, effects);
    // O15: a record does not tell since when the store lacks a write of its key.
    server.shards.of(key.position).outbox.edit(key, [](OutboxEntry& own) { own.first_write = 1; });
    return true;
  }
  const OutboxEntry* const entry = server.shards.of(key.position).outbox.find(key.bytes);
  const bool is_meant = entry != nullptr && entry->number == number;
  if (argv[2] == "ASIDE" && argv.size() == kKindAt + 1) {
    if (is_meant) set_outbox_entry_aside(server, key, argv[kKindAt], effects);
    return true;
  }
  if (argv[2] != "DONE") return false;
  if (is_meant) remove_outbox_entry(server, key, effects);
  return true;
}

void append_outbox_records(std::string& to, Bytes key, const OutboxEntry& entry) {
  with_put_args(key, entry,
                [&](std::span<const Bytes> argv) { append_record(to, {.argv = argv}); });
  with_further_args(key, entry, [&](std::span<const Bytes> argv) {
    append_record(to, {.flags = Record::kJoined, .argv = argv});
  });
  if (entry.set_aside.empty()) return;
  const std::string number = std::to_string(entry.number);
  const Bytes argv[] = {kOutboxCommand, key, "ASIDE", number, entry.set_aside};
  append_record(to, {.flags = Record::kJoined, .argv = argv});
}

}  // namespace cobnut
