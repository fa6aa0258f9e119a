#include "executor/stores/outbox_records.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/numbers.h"
#include "command_api/changes/record.h"
#include "server_state/stores.h"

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
constexpr size_t kNumberAt = 3, kKindAt = 4;
constexpr size_t kRowHeadWords = 3, kPartsHeadWords = 3;  // They go before the texts, or the parts.
constexpr Bytes kPartsMark = "9223372036854775807", kNeedsRowMark = "9223372036854775806";
constexpr Bytes kStepMark = "9223372036854775805", kStepsDoneMark = "9223372036854775804";
constexpr Bytes kDisplacedMark = "9223372036854775803", kHeldMark = "9223372036854775802";
constexpr Bytes kRequestMark = "9223372036854775801";
constexpr Bytes kEditNames[] = {"unknown", "appends", "assigns", "adds"};       // by Basis::Edit
constexpr Bytes kStepNames[] = {"plain", "structural", "delete", "unordered"};  // by Kind
constexpr Bytes kBasisNames[] = {"null", "value", "null-sum", "sum", "nothing"};
constexpr size_t kHasOld = 1, kIsSum = 2, kNoBasis = 4;  // indexes of these
constexpr size_t kOrderAt = 5, kStepKindAt = 7, kStepScopeAt = 8, kHeldEditAt = 5;
constexpr size_t kStepOrderAt = 4, kTransactionAt = 5, kStepTimeAt = 6;
constexpr size_t kReasonAt = 5, kDisplacedOrderAt = 6, kDisplacedKindAt = 7, kCountAt = 8;
constexpr Bytes kScopeNames[] = {"whole", "patch", "create", "replace"};  // by RowChange::Scope
constexpr size_t kPartsNumberAt = 4, kScopeAt = 5, kFieldsAt = 7;

// Adds the words "kind expiry keeps text...". `expiry` is the text of the row's expiry.
void add_row_args(std::vector<Bytes>& argv, const RowChange& change, Bytes expiry) {
  const ChangeName* const name = std::ranges::find_if(kChangeNames, [&](const ChangeName& each) {
    return each.change == change.kind && each.row == change.row.kind;
  });
  argv.insert(argv.end(), {name->name, expiry, change.keeps_expiry ? "1" : "0"});
  argv.insert(argv.end(), change.row.texts.begin(), change.row.texts.end());
}

// Adds the words "scope expiry inserts part...".
void add_parts_args(std::vector<Bytes>& argv, const RowChange& change) {
  argv.insert(argv.end(), {kScopeNames[static_cast<size_t>(change.scope)],
                           change.expiry_number != 0 ? "1" : "0", change.needs_row() ? "0" : "1"});
  for (const auto& field : change.fields) {
    const RowChange::Basis* const basis = change.basis_of(field.first);
    const size_t name =
        basis == nullptr ? kNoBasis : (basis->old ? kHasOld : 0) | (basis->is_sum ? kIsSum : 0);
    argv.insert(argv.end(),
                {field.first, kBasisNames[name], name & kHasOld ? Bytes(*basis->old) : Bytes()});
  }
}

// Each of these calls write(std::span<const Bytes>) with its records.

// A new string with its expiry is the whole row, and needs no record of its parts.
template <typename F>
void with_parts_args(Bytes key, Bytes number, const RowChange& change, F write) {
  const bool is_whole_string = change.row.kind == StoreRow::Kind::kString &&
                               !change.fields.empty() &&
                               (change.expiry_number != 0 || change.keeps_expiry);
  if (change.kind != RowChange::Kind::kPut || change.scope == RowChange::Scope::kWhole ||
      is_whole_string)
    return;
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

// `change` is nullptr for a write-through, because no client was told yet that it is stored.
template <typename F>
void with_put_args(Bytes key, uint64_t change_number, const RowChange* change, F write) {
  const std::string number = std::to_string(change_number);
  std::vector<Bytes> argv = {kOutboxCommand, key, "PUT", number, kThrough};
  if (change == nullptr) return write(argv);
  argv.pop_back();
  const std::string expiry = to_text(change->row.expiry_ms);
  add_row_args(argv, *change, expiry);
  write(argv);
  with_parts_args(key, number, *change, write);
  const Bytes needs_row[] = {kOutboxCommand, key, "DONE", kNeedsRowMark, number};
  if (change->needs_row()) write(needs_row);
}

template <typename F>
void with_request_args(Bytes key, Bytes order, const OutboxStep& step, F write) {
  const bool has_earlier_change = step.transaction != 0 && step.transaction != step.number;
  if (!has_earlier_change && !step.is_delete()) return;
  const std::string transaction = std::to_string(step.transaction);
  const std::string time = to_text(timestamp_at(step.deleted_ms).unix_ms);
  const Bytes argv[] = {kOutboxCommand, key, "DONE", kRequestMark, order, transaction, time};
  write(argv);
}

template <typename F>
void with_step_args(Bytes key, uint64_t previous, const OutboxStep& step, F write) {
  const RowChange& change = *step.change;
  const std::string numbers[] = {std::to_string(step.number), std::to_string(step.order),
                                 std::to_string(previous)};
  std::vector<Bytes> argv;
  argv.reserve(kStepScopeAt + kPartsHeadWords + 3 * change.fields.size());
  argv.insert(argv.end(), {kOutboxCommand, key, "DONE", kStepMark, numbers[0], numbers[1],
                           numbers[2], kStepNames[static_cast<size_t>(step.kind)]});
  add_parts_args(argv, change);
  write(argv);
  with_request_args(key, numbers[1], step, write);
  if (!step.is_held) return;
  const RowChange::Basis* const basis = change.basis_of("");
  const Bytes held[] = {
      kOutboxCommand, key,
      "DONE",         kHeldMark,
      numbers[1],     kEditNames[basis != nullptr ? static_cast<size_t>(basis->edit) : 0]};
  write(held);
}

template <typename F>
void with_displaced_args(Bytes key, const OutboxEntry& entry, F write) {
  const std::string number = std::to_string(entry.number);
  const Bytes head[] = {kOutboxCommand, key, "DONE", kDisplacedMark, number};
  write(head);
  if (entry.displaced == nullptr) return;
  for (const auto& [order, kind, change] : entry.displaced->steps) {
    const std::string numbers[] = {std::to_string(order),
                                   std::to_string(kRowHeadWords + change.row.texts.size()),
                                   to_text(change.row.expiry_ms)};
    std::vector<Bytes> argv(std::begin(head), std::end(head));
    argv.insert(argv.end(), {entry.displaced->reason, numbers[0],
                             kStepNames[static_cast<size_t>(kind)], numbers[1]});
    add_row_args(argv, change, numbers[2]);
    add_parts_args(argv, change);
    write(argv);
  }
}

template <typename F>
void with_entry_args(Bytes key, const OutboxEntry& entry, F write) {
  if (!entry.is_through) {
    uint64_t previous = 0;
    for (const OutboxStep& step : entry.steps) {
      with_put_args(key, step.number,
                    (step.number == entry.number ? entry.change : step.change).get(), write);
      with_step_args(key, std::exchange(previous, step.order), step, write);
    }
  }
  // A replica may be copied between a PUT and its step, so it may also have earlier steps.
  if (entry.is_through || !entry.has_steps())
    with_put_args(key, entry.number, entry.is_through ? nullptr : entry.change.get(), write);
  const std::string number = std::to_string(entry.number);
  const Bytes aside[] = {kOutboxCommand, key, "ASIDE", number, entry.set_aside};
  if (!entry.set_aside.empty()) write(aside);
  if (entry.displaced != nullptr) with_displaced_args(key, entry, write);
}

// Replies about the key wait for the first of the records.
auto writer_to(Effects& effects, const Key& key) {
  return [&effects, put = &key](std::span<const Bytes> argv) mutable {
    effects.write_outbox(argv, std::exchange(put, nullptr));
  };
}

// Reads the words of add_row_args(). nullptr: they are malformed.
std::shared_ptr<const RowChange> change_in(std::span<const Bytes> words, uint64_t number) {
  if (words.size() < kRowHeadWords) return nullptr;
  const auto* const name = std::ranges::find(kChangeNames, words[0], &ChangeName::name);
  if (name == std::end(kChangeNames)) return nullptr;
  const std::optional<int64_t> expiry_ms = parse_int(words[1]);
  const size_t texts = words.size() - kRowHeadWords;
  const bool fits = name->row == StoreRow::Kind::kHash
                        ? texts % 2 == 0
                        : texts == (name->row == StoreRow::Kind::kString);
  if (!expiry_ms || !fits) return nullptr;
  return std::make_shared<const RowChange>(
      RowChange{.kind = name->change,
                .row = {name->row, {words.begin() + kRowHeadWords, words.end()}, *expiry_ms},
                .keeps_expiry = words[2] == "1",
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

template <size_t kCount>
size_t index_in(const Bytes (&names)[kCount], Bytes name) {
  return static_cast<size_t>(std::ranges::find(names, name) - names);
}

// Reads the words of add_parts_args(). The change has the row of `sum`. Nothing: they are
// malformed.
std::optional<RowChange> change_of_parts(std::span<const Bytes> words, const RowChange& sum,
                                         uint64_t number) {
  if (words.size() < kPartsHeadWords || (words.size() - kPartsHeadWords) % 3 != 0)
    return std::nullopt;
  const size_t scope = index_in(kScopeNames, words[0]);
  if (scope == std::size(kScopeNames)) return std::nullopt;
  RowChange change{.kind = sum.kind,
                   .row = sum.row,
                   .keeps_expiry = sum.keeps_expiry,
                   .scope = static_cast<RowChange::Scope>(scope),
                   .scope_number = number,
                   .expiry_number = words[1] == "1" ? number : 0,
                   .insert_number = words[2] == "1" ? number : 0};
  for (size_t i = kPartsHeadWords; i < words.size(); i += 3) {
    const size_t basis = index_in(kBasisNames, words[i + 1]);
    if (basis > kNoBasis) return std::nullopt;
    change.fields.emplace(words[i], number);
    if (basis == kNoBasis) continue;
    change.bases.push_back({std::string(words[i]), std::nullopt, (basis & kIsSum) != 0});
    if (basis & kHasOld) change.bases.back().old = words[i + 2];
  }
  return change;
}

// Nothing: the arguments are malformed.
std::optional<DisplacedSteps::Step> displaced_step_in(std::span<const Bytes> argv) {
  if (argv.size() <= kCountAt || std::ranges::count(outdated::kAll, argv[kReasonAt]) == 0)
    return std::nullopt;
  const uint64_t order = parse_uint(argv[kDisplacedOrderAt]).value_or(0);
  const size_t kind = index_in(kStepNames, argv[kDisplacedKindAt]);
  const uint64_t count = parse_uint(argv[kCountAt]).value_or(UINT64_MAX);
  const std::span<const Bytes> words = argv.subspan(kCountAt + 1);
  if (order == 0 || order > INT64_MAX || kind == std::size(kStepNames) || count > words.size())
    return std::nullopt;
  const std::shared_ptr<const RowChange> row = change_in(words.first(count), order);
  auto change = row != nullptr ? change_of_parts(words.subspan(count), *row, order) : std::nullopt;
  if (!change || change->scope == RowChange::Scope::kWhole) return std::nullopt;
  return DisplacedSteps::Step{order, static_cast<OutboxStep::Kind>(kind), std::move(*change)};
}

bool apply_displaced(Server& server, std::span<const Bytes> argv, Effects* effects) {
  const auto number = argv.size() >= kReasonAt ? parse_uint(argv[kPartsNumberAt]) : std::nullopt;
  std::optional<DisplacedSteps::Step> step = displaced_step_in(argv);
  if (!number || (!step && argv.size() > kReasonAt)) return false;
  const Key key(argv[1]);
  Outbox& outbox = server.shards.of(key.position).outbox;
  const OutboxEntry* const entry = outbox.find(key.bytes);
  if (entry == nullptr || entry->number != *number) return true;
  std::shared_ptr<DisplacedSteps> displaced;
  if (step) {
    server.stores.note_number(step->order);
    displaced =
        std::make_shared<DisplacedSteps>(entry->displaced ? *entry->displaced : DisplacedSteps());
    displaced->steps.push_back(std::move(*step));
    displaced->reason = argv[kReasonAt];
  }
  outbox.edit(key, [&](OutboxEntry& own) { own.displaced = std::move(displaced); });
  if (effects != nullptr) effects->write_outbox(argv);
  return true;
}

bool apply_step(Server& server, std::span<const Bytes> argv, Effects* effects) {
  if (argv.size() < kStepScopeAt + kPartsHeadWords) return false;
  const auto number_at = [&](size_t i) { return parse_uint(argv[i]).value_or(UINT64_MAX); };
  const uint64_t number = number_at(kPartsNumberAt), order = number_at(kOrderAt);
  const uint64_t previous = number_at(kOrderAt + 1);
  const size_t kind = index_in(kStepNames, argv[kStepKindAt]);
  if (previous >= order || order > number || kind == std::size(kStepNames)) return false;
  const Key key(argv[1]);
  Outbox& outbox = server.shards.of(key.position).outbox;
  const OutboxEntry* const entry = outbox.find(key.bytes);
  if (entry == nullptr || entry->number != number || entry->change == nullptr) return true;
  const auto owner_of = [&](uint64_t some) {
    const Outbox::Placed* const placed = outbox.find_step(some);
    return placed != nullptr ? &placed->named->second : nullptr;
  };
  std::optional<RowChange> change =
      change_of_parts(argv.subspan(kStepScopeAt), *entry->change, number);
  if (!change || (owner_of(order) != nullptr && owner_of(order) != entry)) return false;
  // The earlier steps are missing if this record comes before the copy of its entry, or if 0.7.0
  // has made that copy right after the PUT. The step then keeps their sum.
  const bool lacks_steps = previous != 0 && owner_of(previous) != entry;
  OutboxStep step{order, number, order, entry->change, static_cast<OutboxStep::Kind>(kind)};
  step.is_followed = order != number;  // No record says whether a change lies between the two.
  step.transaction = number;
  step.since_ms = entry->since_ms;
  if (!lacks_steps) step.change = std::make_shared<const RowChange>(std::move(*change));
  if (previous == 0) outbox.edit(key, [&](OutboxEntry& own) { own.change = step.change; });
  outbox.append_step(key.bytes, lacks_steps ? 0 : previous, std::move(step));
  if (effects != nullptr) effects->write_outbox(argv);
  return true;
}

// Returns nullptr if the key has no step of this order.
OutboxStep* step_of_key(const Outbox& outbox, Bytes key, uint64_t order) {
  const Outbox::Placed* const placed = outbox.find_step(order);
  return placed != nullptr && placed->named->first == key ? &*placed->step : nullptr;
}

// A time in the future counts as now, so a wrong clock holds a DEL for at most its write-delay.
bool apply_request(Server& server, std::span<const Bytes> argv, Effects* effects) {
  if (argv.size() != kStepTimeAt + 1) return false;
  const auto order = parse_uint(argv[kStepOrderAt]), transaction = parse_uint(argv[kTransactionAt]);
  const std::optional<int64_t> unix_ms = parse_int(argv[kStepTimeAt]);
  if (!order || !transaction || !unix_ms) return false;
  OutboxStep* const step =
      step_of_key(server.shards.of(Key(argv[1]).position).outbox, argv[1], *order);
  if (step == nullptr) return true;
  const Timestamp now = timestamp_at(monotonic_clock_ms());
  const int64_t age_ms = std::max<int64_t>(now.unix_ms - std::max<int64_t>(*unix_ms, 0), 0);
  step->transaction = *transaction;
  step->deleted_ms = now.clock_ms - age_ms;
  if (effects != nullptr) effects->write_outbox(argv);
  return true;
}

bool apply_held(Server& server, std::span<const Bytes> argv, Effects* effects) {
  if (argv.size() != kHeldEditAt + 1) return false;
  const auto order = parse_uint(argv[kStepOrderAt]);
  const size_t edit = index_in(kEditNames, argv.back());
  if (!order || edit == std::size(kEditNames)) return false;
  Outbox& outbox = server.shards.of(Key(argv[1]).position).outbox;
  const OutboxStep* const step = step_of_key(outbox, argv[1], *order);
  if (step == nullptr) return true;
  outbox.hold_step(*order);
  if (edit != 0) {
    RowChange change = *step->change;
    for (RowChange::Basis& basis : change.bases)
      basis.edit = static_cast<RowChange::Basis::Edit>(edit);
    outbox.set_change(*order, std::move(change));
  }
  if (effects != nullptr) effects->write_outbox(argv);
  return true;
}

// The operator wants a write stored whose row has changed. So a sum is computed anew, and any other
// value overwrites the row.
void forget_bases(Outbox& outbox, const OutboxEntry& entry) {
  for (const OutboxStep& step : entry.steps) {
    RowChange change = *step.change;
    std::erase_if(change.bases, [](const RowChange::Basis& basis) { return !basis.is_sum; });
    outbox.find_step(step.order)->step->is_in_doubt = false;
    outbox.set_change(step.order, std::move(change));
  }
}

// Up to 0.5.0, each shard numbered its own changes. A writer's queue would keep only one of two
// changes with the same number, so the other gets a new one. Returns the records of that.
std::string renumber_duplicates(Server& server) {
  std::string records;
  std::unordered_set<uint64_t> numbers;
  for (Shard* shard : server.shards) {
    for (const auto& [key, entry] : shard->outbox.entries()) {
      if (entry.has_steps() || numbers.insert(entry.number).second) continue;
      const uint64_t number = server.stores.next_number();
      shard->outbox.edit(Key(key), [&](OutboxEntry& own) { own.number = number; });
      append_outbox_records(records, key, entry);
    }
  }
  return records;
}

}  // namespace

void put_outbox_entry(Server& server, const Key& key, uint64_t number,
                      std::shared_ptr<const RowChange> change, bool is_through, Effects* effects) {
  ASSERT(change != nullptr || is_through);  // O6: only write-through is recorded without its value
  Shard& shard = server.shards.of(key.position);
  const MapNumber map = server.maps.in_force().match(0, key.bytes);
  const Store* const store = server.maps.store_of(map);
  shard.fetches.note_change(key.bytes, change.get());  // O3, also for a key that is not in memory
  shard.outbox.edit(key, [&](OutboxEntry& entry) {
    if (entry.number == 0 || !entry.set_aside.empty()) entry.since_ms = shard.keyspace.clock_ms();
    entry.number = number;
    entry.change = std::move(change);
    entry.is_through = is_through;
    entry.set_aside.clear();
    entry.is_stale = false;
    entry.map = store != nullptr && store->writes() ? map : kNoMap;
    entry.answer = OutboxEntry::Answer::kNone;
    if (effects == nullptr) return;
    auto write = writer_to(*effects, key);
    with_put_args(key.bytes, number, is_through ? nullptr : entry.change.get(), std::ref(write));
  });
  shard.publish_all_memory();
}

// Only SQL stores keep their order across a restart.
void put_outbox_step(Server& server, const Key& key, uint64_t previous, OutboxStep step,
                     Effects* effects) {
  Shard& shard = server.shards.of(key.position);
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  if (effects != nullptr && effects->wants_records() && !entry.is_through &&
      server.maps.store_of(entry.map)->source.is_sql()) {
    with_step_args(key.bytes, previous, step,
                   [&](std::span<const Bytes> argv) { effects->write_outbox(argv); });
  }
  shard.outbox.append_step(key.bytes, previous, std::move(step));
  shard.publish_all_memory();
}

void remove_outbox_steps(Server& server, const Key& key, uint64_t order, Effects* effects) {
  Shard& shard = server.shards.of(key.position);
  const OutboxEntry& entry = *shard.outbox.find(key.bytes);
  uint64_t number = 0;
  while (!entry.steps.empty() && entry.steps.front().order <= order) {
    number = entry.steps.front().number;
    shard.outbox.remove_step(entry.steps.front().order);
  }
  if (number == 0 || !entry.has_steps()) return;
  shard.outbox.edit(key, [&](OutboxEntry& own) {
    own.since_ms = own.steps.front().since_ms;
    if (own.steps.size() == 1) {
      own.change = own.steps.front().change;
    } else if (own.change->has_parts_up_to(number)) {
      RowChange rest = *own.change;
      rest.forget_parts_up_to(number);
      own.change = std::make_shared<const RowChange>(std::move(rest));
    }
  });
  const std::string last = std::to_string(order);
  const Bytes argv[] = {kOutboxCommand, key.bytes, "DONE", kStepsDoneMark, last};
  if (effects != nullptr && !entry.is_through) effects->write_outbox(argv);
  shard.publish_all_memory();
}

void record_outbox_entry(Server& server, const Key& key, Effects* effects) {
  if (effects == nullptr) return;
  auto write = writer_to(*effects, key);
  with_entry_args(key.bytes, *server.shards.of(key.position).outbox.find(key.bytes),
                  std::ref(write));
}

void set_displaced_steps(Server& server, const Key& key,
                         std::shared_ptr<const DisplacedSteps> displaced, Effects* effects) {
  const JoinedRecords joined(effects);
  Shard& shard = server.shards.of(key.position);
  shard.outbox.edit(key, [&](OutboxEntry& entry) {
    entry.displaced = std::move(displaced);
    if (effects != nullptr) with_displaced_args(key.bytes, entry, writer_to(*effects, key));
  });
  shard.publish_all_memory();
}

void set_outbox_entry_aside(Server& server, const Key& key, Bytes reason, Effects* effects) {
  Shard& shard = server.shards.of(key.position);
  shard.fetches.cancel(key.bytes);  // this changes whether the entry stands in for the row
  if (const OutboxEntry& entry = *shard.outbox.find(key.bytes);
      reason.empty() && entry.set_aside == kRowHasChanged)
    forget_bases(shard.outbox, entry);
  shard.outbox.edit(key, [&](OutboxEntry& entry) {
    ASSERT(entry.number != 0);  // the entry was there
    const std::string number = std::to_string(entry.number), text(reason);
    const Bytes argv[] = {kOutboxCommand, key.bytes, "ASIDE", number, text};
    if (effects != nullptr) effects->write_outbox(argv);
    if (entry.is_outdated() && text.empty()) shard.origins.set(key.bytes, {});  // O17
    entry.set_aside = text;
    entry.answer = OutboxEntry::Answer::kNone;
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
  std::string records = renumber_duplicates(server);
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
  const Bytes mark = argv[2] == "DONE" ? argv[kNumberAt] : Bytes();
  if (mark == kPartsMark) return apply_parts(server, argv, effects);
  if (mark == kNeedsRowMark) {
    return amend_outbox_entry(server, argv, effects,
                              [](RowChange& change, uint64_t) { change.insert_number = 0; });
  }
  if (mark == kStepMark) return apply_step(server, argv, effects);
  if (mark == kHeldMark) return apply_held(server, argv, effects);
  if (mark == kRequestMark) return apply_request(server, argv, effects);
  if (mark == kDisplacedMark) return apply_displaced(server, argv, effects);
  const Key key(argv[1]);
  if (argv[2] == "PUT" && argv.size() > kKindAt) {
    const bool is_through = argv[kKindAt] == kThrough;
    std::shared_ptr<const RowChange> change =
        is_through ? nullptr : change_in(argv.subspan(kKindAt), number);
    if (!is_through && change == nullptr) return false;
    server.shards.of(key.position).outbox.expect_entry();
    server.stores.note_number(number);
    put_outbox_entry(server, key, number, std::move(change), is_through, effects);
    return true;
  }
  const OutboxEntry* const entry = server.shards.of(key.position).outbox.find(key.bytes);
  if (mark == kStepsDoneMark) {
    const std::optional<uint64_t> order = parse_uint(argv.back());
    if (!order || argv.size() != kKindAt + 1) return false;
    if (entry != nullptr) remove_outbox_steps(server, key, *order, effects);
    return true;
  }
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
  uint8_t flags = 0;
  with_entry_args(key, entry, [&](std::span<const Bytes> argv) {
    append_record(to, {.flags = std::exchange(flags, Record::kJoined), .argv = argv});
  });
}

}  // namespace cobnut
