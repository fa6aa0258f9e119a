#include "executor/stores/displaced_writes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "executor/stores/outbox_records.h"
#include "executor/stores/repeated_edits.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

using Scope = RowChange::Scope;
using Letters = std::vector<DisplacedSteps::Step>;

const OutboxEntry& entry_of_key(Server& server, const Key& key) {
  return *server.shards.of(key.position).outbox.find(key.bytes);
}

// A change from a record of the whole row names no parts.
RowChange with_named_parts(RowChange change) {
  if (change.scope != Scope::kWhole) return change;
  const bool is_hash = change.row.kind == StoreRow::Kind::kHash;
  change.scope = is_hash ? Scope::kReplace : Scope::kPatch;
  change.expiry_number = change.keeps_expiry ? 0 : 1;
  for (size_t i = 0; i < change.row.texts.size(); i += 2)
    change.fields.emplace(is_hash ? change.row.texts[i] : std::string(), 1);
  return change;
}

// Gives each part of the change this sequence number.
RowChange with_number(RowChange change, uint64_t number) {
  change.scope_number = number;
  for (auto& field : change.fields) field.second = number;
  for (uint64_t* const part : {&change.expiry_number, &change.insert_number})
    if (*part != 0) *part = number;
  return change;
}

bool overwrites_value(const RowChange& change) {
  return change.has_whole_value() && change.bases.empty();
}

// Returns what the change adds to the field, or nothing if it is no increment of it.
std::optional<std::string> increment_of(const RowChange& change, Bytes field) {
  const RowChange::Basis* const basis = change.basis_of(field);
  const std::string* const result = change.row.value_of(field);
  if (basis == nullptr || !basis->is_sum || result == nullptr) return std::nullopt;
  return subtract_decimals(*result, basis->old.value_or("0"));
}

// An absent field counts as 0. Returns false if the value is no number, and so stays.
bool add_to_field(StoreRow& row, const std::string& field, Bytes increment) {
  if (row.value_of(field) == nullptr) row.texts.insert(row.texts.end(), {field, "0"});
  std::string& value = *row.value_of(field);
  const std::optional<std::string> sum = add_decimals(value, increment);
  value = sum.value_or(value);
  return sum.has_value();
}

// The old write keeps or gets a basis that the row lacks. RETRY then reports the conflict, and
// overwrites nothing.
void note_conflict(RowChange& old, const RowChange& later, const std::string& field) {
  if (old.basis_of(field) == nullptr) old.bases.push_back({field, later.basis_of(field)->old});
}

void erase_basis(RowChange& change, Bytes field) {
  std::erase_if(change.bases, [&](const RowChange::Basis& basis) { return basis.field == field; });
}

// Returns true if the change has edited a string or a document, other than by increments.
bool edits_value(const RowChange& change) {
  const RowChange::Basis* const basis = change.basis_of("");
  return change.row.kind == StoreRow::Kind::kString && basis != nullptr && !basis->is_sum;
}

// REQUIRES: edits_value(edit)
std::optional<std::string> repeat_edit(const Store& store, const RowChange& edit, Bytes value) {
  const auto repeat = store.type == Type::kJson ? repeat_document_edit : repeat_string_edit;
  return repeat(*edit.basis_of(""), edit.row.texts[0], value);
}

// An edit moves the basis together with the value, as an increment does.
void yield_to_edit(const Store& store, RowChange& old, const RowChange& later) {
  if (!old.fields.contains("")) return;
  std::optional<std::string> edited = repeat_edit(store, later, old.row.texts[0]);
  if (!edited) return note_conflict(old, later, "");
  old.row.texts[0] = std::move(*edited);
  for (RowChange::Basis& basis : old.bases) {
    if (auto moved = repeat_edit(store, later, basis.old.value_or(""))) basis.old = *moved;
    basis.is_sum = false;
  }
}

// An increment moves the basis together with the value. So the row still tells whether the old
// write was stored (O19).
void yield_field(RowChange& old, const RowChange& later, const std::string& field) {
  if (!old.fields.contains(field)) return;
  if (later.basis_of(field) == nullptr) {
    old.fields.erase(field);
    erase_basis(old, field);
  } else if (const std::optional<std::string> increment = increment_of(later, field)) {
    if (!add_to_field(old.row, field, *increment)) return note_conflict(old, later, field);
    const auto basis = std::ranges::find(old.bases, field, &RowChange::Basis::field);
    if (basis == old.bases.end()) return;
    if (auto moved = add_decimals(basis->old.value_or("0"), *increment)) basis->old = *moved;
  }
}

void yield_parts(const Store& store, Letters& letters, const RowChange& later) {
  StoreRow row = later.row;
  for (DisplacedSteps::Step& letter : letters) {
    RowChange& old = letter.change;
    if (edits_value(later)) yield_to_edit(store, old, later);
    for (const auto& field : later.fields) yield_field(old, later, field.first);
    const bool both_lack_ttl = later.scope == Scope::kCreate && old.row.expiry_ms == kNoExpiry;
    if (later.changes_expiry() || both_lack_ttl) old.expiry_number = 0;
    old.scope = Scope::kPatch;  // The row exists now.
    row = old.row = old.laid_over(row);
  }
  std::erase_if(letters, [](const DisplacedSteps::Step& letter) {
    return letter.change.fields.empty() && !letter.change.changes_expiry();
  });
}

// Makes `last` write the parts of `later` too. An increment counts from the value in `last`.
void repeat_in(RowChange& last, RowChange later) {
  for (const auto& [field, number] : later.fields) {
    if (const std::optional<std::string> increment = increment_of(later, field)) {
      add_to_field(last.row, field, *increment);
      *later.row.value_of(field) = *last.row.value_of(field);
    } else {
      erase_basis(last, field);
    }
    last.fields.emplace(field, number);
  }
  last.row = later.laid_over(last.row);
  if (!later.changes_expiry()) return;
  last.keeps_expiry = false;
  last.expiry_number = later.expiry_number;
}

// These letters delete the row, so they must write the later change again.
void repeat_after(Server& server, const Store& store, Letters& letters, RowChange later) {
  const bool is_deleted = letters.back().change.kind != RowChange::Kind::kPut;
  if (is_deleted && later.scope == Scope::kCreate) return letters.clear();  // It was gone already.
  if (overwrites_value(later)) return letters.clear();
  if (is_deleted && (later.fields.empty() || !store.source.inserts)) return;
  if (edits_value(later) && (is_deleted || letters.back().change.fields.contains(""))) {
    const Bytes value = is_deleted ? Bytes() : letters.back().change.row.texts[0];
    if (std::optional<std::string> edited = repeat_edit(store, later, value)) {
      later.row.texts[0] = std::move(*edited);
    } else if (!is_deleted) {  // The delete must not go ahead of the conflict.
      letters.erase(letters.begin(), letters.end() - 1);
      return yield_parts(store, letters, later);
    }
  }
  if (is_deleted) {
    RowChange fresh = {.row = {later.row.kind}, .scope = Scope::kCreate, .expiry_number = 1};
    if (later.row.kind == StoreRow::Kind::kString) fresh.row.texts = {"0"};
    letters.push_back({server.stores.next_number(), OutboxStep::Kind::kStructural, fresh});
  }
  repeat_in(letters.back().change, later);
}

// Changes the letters so that, after `change`, they leave the row as if they had gone first.
void put_after(Server& server, const Store& store, Letters& letters, const RowChange& change) {
  const auto ends_row = [](const RowChange& each) {
    return each.kind != RowChange::Kind::kPut || each.scope == Scope::kReplace;
  };
  if (letters.empty()) return;
  RowChange later = with_named_parts(change);
  // A new key has no TTL, but that is no decision of its client.
  if (later.scope == Scope::kCreate && later.row.expiry_ms == kNoExpiry && !overwrites_value(later))
    later.expiry_number = 0;
  if (ends_row(later)) {
    letters.clear();
  } else if (std::ranges::any_of(letters, ends_row, &DisplacedSteps::Step::change)) {
    repeat_after(server, store, letters, later);
  } else {
    yield_parts(store, letters, later);
  }
}

void restore_steps(Server& server, const Key& key, const DisplacedSteps& displaced,
                   Effects* effects) {
  Outbox& outbox = server.shards.of(key.position).outbox;
  outbox.expect_entry();
  uint64_t previous = 0;
  for (const DisplacedSteps::Step& letter : displaced.steps) {
    const bool is_free = letter.order > previous && outbox.find_step(letter.order) == nullptr;
    const uint64_t order = is_free ? letter.order : server.stores.next_number();
    RowChange sum = with_number(letter.change, order);
    OutboxStep step = {order, order, order, std::make_shared<const RowChange>(sum), letter.kind};
    step.is_in_doubt = true;
    step.is_held = !is_free;  // No delete that was behind its old place may destroy its row (O15).
    if (previous != 0) sum.follow(*outbox.find(key.bytes)->change);
    sum.bases.clear();
    auto all = previous != 0 ? std::make_shared<const RowChange>(std::move(sum)) : step.change;
    put_outbox_entry(server, key, order, std::move(all), false, effects);
    put_outbox_step(server, key, std::exchange(previous, order), std::move(step), effects);
  }
  set_outbox_entry_aside(server, key, displaced.reason, effects);
}

}  // namespace

// The entry may have displaced other steps before it became outdated itself. It has not built on
// them, so they follow it as if it were stored.
std::shared_ptr<const DisplacedSteps> displace_steps(Server& server, const Store& store,
                                                     const OutboxEntry& entry) {
  Letters letters;
  if (entry.has_steps()) {
    for (const OutboxStep& step : entry.steps)
      letters.push_back({step.order, step.kind, with_named_parts(*step.change)});
  } else if (entry.change != nullptr) {
    const bool deletes = entry.change->kind == RowChange::Kind::kDelete;
    letters.push_back({entry.number,
                       deletes ? OutboxStep::Kind::kDelete : OutboxStep::Kind::kUnordered,
                       with_named_parts(*entry.change)});
  }
  Letters older = entry.displaced != nullptr ? entry.displaced->steps : Letters();
  for (const DisplacedSteps::Step& letter : letters) put_after(server, store, older, letter.change);
  letters.insert(letters.end(), older.begin(), older.end());
  if (letters.empty()) return nullptr;
  return std::make_shared<const DisplacedSteps>(
      DisplacedSteps{std::move(letters), entry.set_aside});
}

void note_overtaking(Server& server, const Store& store, const Key& key, const RowChange& stored,
                     Effects* effects) {
  DisplacedSteps rest = *entry_of_key(server, key).displaced;
  put_after(server, store, rest.steps, stored);
  set_displaced_steps(
      server, key,
      rest.steps.empty() ? nullptr : std::make_shared<const DisplacedSteps>(std::move(rest)),
      effects);
}

bool finish_outbox_entry(Server& server, const Key& key, Effects* effects) {
  const std::shared_ptr<const DisplacedSteps> displaced = entry_of_key(server, key).displaced;
  // A crash between the records would lose the displaced steps, or send them.
  const JoinedRecords joined(displaced != nullptr ? effects : nullptr);
  remove_outbox_entry(server, key, effects);
  if (displaced != nullptr) restore_steps(server, key, *displaced, effects);
  return displaced != nullptr;
}

Letters take_displaced_steps(Server& server, const Store& store, const Key& key, Effects* effects) {
  const OutboxEntry& entry = entry_of_key(server, key);
  Letters letters = entry.displaced->steps;
  for (const OutboxStep& step : entry.steps) put_after(server, store, letters, *step.change);
  set_displaced_steps(server, key, nullptr, effects);
  for (DisplacedSteps::Step& letter : letters) {
    letter.order = server.stores.next_number();
    letter.change = with_number(std::move(letter.change), letter.order);
  }
  return letters;
}

}  // namespace cobnut
