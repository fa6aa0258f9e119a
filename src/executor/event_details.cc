#include "executor/event_details.h"

#include <algorithm>
#include <set>
#include <span>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "command_api/key_access.h"
#include "executor/admission/request_keys.h"
#include "server_state/server.h"
#include "types/hash/hash.h"

namespace cobnut {
namespace {

// The events that give a key a new value, whatever it held.
constexpr Event kReplacingEvents[] = {Event::kSet,
                                      Event::kRenameTo,
                                      Event::kCopyTo,
                                      Event::kRestore,
                                      Event::kSortstore,
                                      Event::kSinterstore,
                                      Event::kSunionstore,
                                      Event::kSdiffstore,
                                      Event::kZinterstore,
                                      Event::kZunionstore,
                                      Event::kZdiffstore,
                                      Event::kZrangestore,
                                      Event::kGeosearchstore,
                                      Event::kGeoradiusstore};

bool sets_fields(const Effects::Change& change) {
  return change.event == Event::kHset || change.event == Event::kHincrby ||
         change.event == Event::kHincrbyfloat;
}

// Whether the condition of HEXPIRE lets only another expiry time pass than a field has.
bool needs_other_deadline(std::span<const Bytes> argv, KeyRange fields) {
  return has_option(argv.first(fields.first).subspan(2), {"nx", "gt", "lt"}) ||
         has_option(argv.subspan(fields.first + fields.count), {"nx", "gt", "lt"});
}

}  // namespace

EventDetails::EventDetails(Context& cx, const Args& args) : cx_(cx), args_(args) {
  // Each command in a transaction or a script comes here by itself.
  const CommandSpec& spec = cx.spec;
  if ((spec.flags & (kWrite | kMayYield)) != kWrite || spec.keys.first == 0) return;
  wants_overwrites_ = cx.server.notifications.notifies_overwrites();
  wants_subkeys_ = spec.type == Type::kHash && cx.server.notifications.notifies_subkeys();
  if (wants_overwrites_) remember_types();
  if (wants_subkeys_ && !(spec.flags & kSetsMembers))
    old_deadlines_ = deadlines_of(named_fields(1));
}

void EventDetails::add_to_changes() {
  if (wants_overwrites_) add_overwrites();
  if (wants_subkeys_) add_subkeys();
}

// It removes no expired key, which would change the order of events.
const Entry* EventDetails::find(int db, const Key& key) const {
  const Keys& keys = cx_.keys;
  if (keys.held() != nullptr && !keys.holds(keys.shard_index(key.position))) return nullptr;
  return cx_.keys.at(key).reader(db).find(key);
}

// -- overwrites

void EventDetails::remember_types() {
  for_each_access(cx_.spec, args_, cx_.keys.db(), [&](const KeyAccess& access) {
    const int db = database_or(access.db, cx_.keys.db(), cx_.server);
    const Entry* const entry = access.writes() ? find(db, access.key()) : nullptr;
    if (entry != nullptr) old_types_.try_emplace({db, access.name()}, entry->type());
  });
}

// MSET may name a key twice, and then overwrites its own value.
void EventDetails::add_overwrites() {
  Effects& effects = *cx_.keys.effects();
  for (size_t i = 0; i < effects.changes_of_command().size(); i++) {
    const Effects::Change& change = effects.changes_of_command()[i];
    if (std::ranges::count(kReplacingEvents, change.event) == 0) continue;
    const Entry* const entry = find(change.db, change.key);
    if (entry == nullptr) continue;
    const auto [old, is_new] = old_types_.try_emplace({change.db, change.key.bytes}, entry->type());
    if (!is_new)
      effects.note_overwrite(i, std::exchange(old->second, entry->type()) != entry->type());
  }
}

// -- subkeys

// The commands for TTLs have a list FIELDS among their options. For the others, the row tells where
// the fields are. The request may be malformed.
KeyRange EventDetails::named_fields(size_t step_in_list) const {
  const CommandSpec& spec = cx_.spec;
  if (spec.fields.first != 0 && !(spec.flags & kGivesMemberTtl))
    return key_range_by_rule(spec.fields, args_.argv());
  size_t at = 2;
  while (at + 2 < args_.size() && !equal_ignore_case(args_[at], "fields")) at++;
  if (at + 2 >= args_.size()) return {};
  const auto count = static_cast<size_t>(parse_int(args_[at + 1]).value_or(0));
  if (count > (args_.size() - at - 2) / step_in_list) return {};
  return {at + 2, step_in_list, count};
}

std::vector<std::optional<int64_t>> EventDetails::deadlines_of(KeyRange fields) const {
  std::vector<std::optional<int64_t>> deadlines(fields.count);
  const Entry* const entry = find(cx_.keys.db(), args_.key());
  if (entry == nullptr || entry->type() != Type::kHash || entry->is_cold()) return deadlines;
  const HashView hash(*entry, cx_.keys.expiry_cutoff_ms());
  for (size_t i = 0; i < fields.count; i++)
    deadlines[i] = hash.deadline_ms(args_[fields.arg_index(i)]);
  return deadlines;
}

// Returns the fields to which hdel, hexpire or hpersist has happened. As on Redis, a field that is
// named twice counts twice only if the command acts on it again.
std::vector<Bytes> EventDetails::fields_with(Event event) const {
  const KeyRange named = named_fields(1);
  const std::vector<std::optional<int64_t>> deadlines = deadlines_of(named);
  const bool repeats = event == Event::kHexpire && !needs_other_deadline(args_.argv(), named);
  std::vector<Bytes> fields;
  std::set<Bytes> seen;
  for (size_t i = 0; i < named.count; i++) {
    const Bytes field = args_[named.arg_index(i)];
    if (repeats ? deadlines[i].value_or(kNoDeadline) != kNoDeadline
                : deadlines[i] != old_deadlines_[i] && seen.insert(field).second)
      fields.push_back(field);
  }
  return fields;
}

// All events of a command that sets fields name all of them. Effects knows the expired ones itself.
void EventDetails::add_subkeys() {
  Effects& effects = *cx_.keys.effects();
  std::vector<Bytes> fields;
  const bool sets = std::ranges::any_of(effects.changes_of_command(), sets_fields);
  const KeyRange named = sets ? named_fields(2) : KeyRange();
  fields.reserve(named.count);
  for (size_t i = 0; i < named.count; i++) fields.push_back(args_[named.arg_index(i)]);
  for (size_t i = 0; i < effects.changes_of_command().size(); i++) {
    const Event event = effects.changes_of_command()[i].event;
    if (event_letter(event) != 'h' || event == Event::kHexpired) continue;
    if (!sets) fields = fields_with(event);
    if (!fields.empty()) effects.note_subkeys(i, fields);
  }
}

}  // namespace cobnut
