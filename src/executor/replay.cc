#include "executor/replay.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "command_api/changes/record_content.h"
#include "command_api/table.h"
#include "executor/call.h"
#include "executor/move_value.h"
#include "keyspace/cold/cold_values.h"
#include "keyspace/scopes.h"
#include "rdb/codec.h"

namespace cobnut {
namespace {

constexpr size_t kArenaKept = 64 * 1024;  // bytes of replies between two resets

// No others are ever written, and they could need a client. PFCOUNT, which reads, keeps its result.
bool may_be_written(const CommandSpec& spec) {
  return spec.run != nullptr && (spec.flags & (kWrite | kReadonly)) != 0 &&
         (spec.flags & (kAtHome | kMayYield)) == 0;
}

bool is_script_command(const CommandSpec& spec) {
  return spec.name == "eval" || spec.name == "evalsha" || spec.name == "script|load" ||
         spec.name == "script|flush";
}

// Whether the request stores the present, or a time that counts from it. Streams store when an
// entry was added or delivered, and when a consumer was seen. Their iids expire by the
// present on each server.
bool stores_present(const CommandSpec& spec, std::span<const Bytes> argv) {
  if (spec.flags & kTakesPayload) return !has_option(argv.subspan(4), {"absttl"});
  if (spec.name == "set") return has_option(argv.subspan(3), {"ex", "px"});
  if (spec.name == "getex") return has_option(argv.subspan(2), {"ex", "px"});
  return spec.type == Type::kStream || (spec.flags & kCountsFromNow);
}

// Applies what record_string() writes, which is most of a usual log, without the cost of a call.
// False: the command has to run, since the record has another form or the value was not stored.
bool store_plain_set(const Record& record, const Key& key, Keyspace& home, int64_t now_ms) {
  const std::span<const Bytes> argv = record.argv;
  if (argv[0] != "SET" || record.key_index != 1 || (record.flags & Record::kGone)) return false;
  int64_t expiry_ms = kNoExpiry;
  if (argv.size() != 3) {
    if (argv.size() != 5 || argv[3] != "PXAT") return false;
    expiry_ms = parse_int(argv[4]).value_or(0);
    if (expiry_ms <= std::max<int64_t>(now_ms, 0)) return false;
  }
  const TimeOverride then(home, now_ms);
  const ModeScope as_recorded(Keyspace::kWithoutMapTtl, home);
  return home.put(record.db, key, home.edit(record.db, key), string_value(argv[2]), expiry_ms,
                  Event::kSet) == WriteResult::kOk;
}

std::string text_of(const Output& output) {
  std::string text;
  for (const Output::Segment* at = output.segments(); at != nullptr; at = at->next)
    text.append(at->data, at->size);
  return text;
}

class LaterMessage final : public Message {
 public:
  LaterMessage(Channels& channels, ChannelKind kind, Bytes channel, Bytes message)
      : channels_(channels), kind_(kind), channel_(channel), message_(message) {}
  void deliver() override {
    channels_.publish(kind_, channel_, message_);
    delete this;
  }

 private:
  Channels& channels_;
  const ChannelKind kind_;
  const std::string channel_, message_;
};

}  // namespace

Status check_database(int64_t db, int databases) {
  if (db < databases) return Ok{};
  return Error{
      formatted("it uses database {}, but there are only {}: set `databases` to {} or more", db,
                databases, static_cast<uint64_t>(db) + 1)};
}

// In short steps, since CONFIG SET may end it. A negative delay is left to chance, as on Redis.
void delay_load(const Server& server, const std::function<bool()>& goes_on) {
  constexpr int64_t kStepUs = 10'000;
  int64_t asked_us = server.options.current().key_load_delay;
  if (asked_us == 0) return;
  if (asked_us < 0 && fast_random() % static_cast<uint64_t>(-asked_us) != 0) return;
  const int64_t began_us = monotonic_clock_us();
  while (asked_us != 0 && (!goes_on || goes_on())) {
    const int64_t left_us = began_us + std::max<int64_t>(asked_us, 1) - monotonic_clock_us();
    if (left_us <= 0) return;
    std::this_thread::sleep_for(std::chrono::microseconds(std::min(left_us, kStepUs)));
    asked_us = server.options.current().key_load_delay;
  }
}

const CommandSpec* replayed_row(std::span<const Bytes> argv) {
  const CommandSpec* const row = command_table().find_by_either_name(argv[0]);
  if (row == nullptr || row->subcommands.empty() || argv.size() < 2) return row;
  const CommandSpec* const subcommand = CommandTable::subcommand(*row, argv[1]);
  return subcommand == row ? nullptr : subcommand;
}

bool add_replayed_keys(const Server& server, const CommandSpec* spec, std::span<const Bytes> argv,
                       std::vector<Position>& keys) {
  if (spec == nullptr) {
    const SideData* const kind = server.side_data.of_command(argv[0]);
    if (kind == nullptr || !kind->traits.has_keys || argv.size() < 2) return false;
    keys.push_back(key_position(argv[1]));  // D1
    return true;
  }
  if (spec->route != Route::kKeys || (spec->flags & kMayYield) || !routable(spec, argv))
    return false;
  const KeyRange range = key_range(*spec, argv);
  for (size_t i = 0; i < range.count; i++) keys.push_back(key_position(argv[range.arg_index(i)]));
  return range.count > 0;
}

Replay::Replay(Server& server, size_t first, size_t count)
    : server_(server),
      first_(first),
      shards_(server.shards.all().subspan(first, count)),
      now_s_(wall_clock_ms() / 1000) {
  client_.over_limit = client_.replays = client_.never_waits = true;
}

Keyspace* Replay::home_of(const Key& key) {
  const size_t index = server_.shards.index_of(key.position);
  return index - first_ < shards_.size() ? &server_.shards[index]->keyspace : nullptr;
}

std::span<const Bytes> Replay::with_original_name(std::span<const Bytes> argv) {
  if (command_table().renamed().empty()) return argv;
  const CommandSpec* const row = command_table().find_by_either_name(argv[0]);
  if (row == nullptr || equal_ignore_case(row->name, argv[0])) return argv;
  renamed_request_.assign(argv.begin(), argv.end());
  renamed_request_[0] = row->name;
  return renamed_request_;
}

Status Replay::apply(const Record& record, int64_t now_ms) {
  if (!has_key(record)) return apply_to_databases(record, now_ms);
  const Key key(record.key_name());
  Keyspace* const home = home_of(key);
  return home == nullptr ? Ok{} : apply(record, key, *home, now_ms);
}

Status Replay::apply(const Record& record, const Key& key, Keyspace& home, int64_t now_ms) {
  delay_load(server_);
  RETURN_IF_ERROR(check_database(record.db, home.databases()));
  Status applied = record.kind == Record::Kind::kCommand ? apply_command(record, key, home, now_ms)
                                                         : store(record, key, home);
  if (record.has_map_ttl && applied.ok()) home.set_map_ttl(record.db, key, true);
  return applied;
}

Status Replay::store(const Record& record, const Key& key, Keyspace& keyspace) {
  const IgnoreExpiry still(keyspace);  // an expired value is there until it is removed
  const ModeScope as_recorded(Keyspace::kWithoutMapTtl, keyspace);
  rdb::Loaded loaded(keyspace, record.db, key.bytes);
  rdb::Reader in = lazy_value_ != nullptr ? rdb::Reader(*lazy_value_) : rdb::Reader(record.value);
  const uint8_t type = in.byte();
  if (in.failed() || !rdb::load(in, type, server_.options.current(), loaded))
    return Error{"the value of " + log::user_data(key.bytes, kNameShown) + " is malformed"};
  if (keyspace.put(record.db, key, keyspace.peek(record.db, key), loaded.value, record.expiry_ms,
                   Event::kNone) != WriteResult::kOk)
    return Error{"no memory for the value of " + log::user_data(key.bytes, kNameShown)};
  loaded.stored();
  AccessHistory use;
  if (record.last_use_s == Record::kNoLastUse)
    use.frequency = record.frequency;
  else
    use.idle_seconds = now_s_ - int64_t{record.last_use_s};
  keyspace.set_access_history(keyspace.peek(record.db, key), use);
  return Ok{};
}

Status Replay::rename(const Record& record) {
  const RenameContent rename = *rename_in(record);
  const Key from(rename.from), to(rename.to);
  Keyspace& source = server_.shards.of(from.position).keyspace;
  Keyspace& target = server_.shards.of(to.position).keyspace;
  const int highest_db = std::max(record.db, rename.to_db);
  RETURN_IF_ERROR(check_database(highest_db, source.databases()));
  const IgnoreExpiry still_in_source(source), still_in_target(target);
  if (!source.peek(record.db, from)) {
    if (const Found old = target.peek(rename.to_db, to))
      target.remove(rename.to_db, to, old, Event::kNone);
    return Ok{};
  }
  RETURN_IF_ERROR(promote(source, record.db, from));
  const ModeScope as_recorded(Keyspace::kWithoutMapTtl, target);
  if (move_value({source, record.db, from}, {target, rename.to_db, to}, Event::kNone) !=
      WriteResult::kOk)
    return Error{"no memory for the value of " + log::user_data(to.bytes, kNameShown)};
  // The record of an overwritten value is no base for this one, so a compaction must copy it (K4).
  if (const Found moved = target.peek(rename.to_db, to)) moved.entry->set_location({});
  return Ok{};
}

Status Replay::promote(Keyspace& home, int db, const Key& key) {
  if (server_.tier == nullptr) return Ok{};
  const IgnoreExpiry still(home);
  const tier::Fault fault = home.cold_values().promote_in_place(db, key);
  if (fault == tier::Fault::kNone) return Ok{};
  has_met_tier_fault_ = true;
  return Error{"the value of " + log::user_data(key.bytes, kNameShown) +
               " cannot be read: " + std::string(tier::error_of(fault))};
}

Status Replay::apply_command(const Record& record, const Key& key, Keyspace& keyspace,
                             int64_t now_ms) {
  if (store_plain_set(record, key, keyspace, ignores_expiry_ ? kBeforeAllExpiry : now_ms))
    return Ok{};
  if (SideData* const kind = server_.side_data.of_command(record.argv[0])) {
    if (kind->traits.has_keys && record.key_index == 1) return kind->apply(record.argv, nullptr);
    return Error{shown(record) + " names another key than its record"};
  }
  if (record.flags & Record::kGone) {
    const IgnoreExpiry still(keyspace);
    const Found found = keyspace.peek(record.db, key);
    if (found) keyspace.remove(record.db, key, found, Event::kNone);
    return Ok{};
  }
  const CommandSpec* const spec = replayed_row(record.argv);
  if (spec == nullptr || !may_be_written(*spec) || spec->route != Route::kKeys ||
      !routable(spec, record.argv))
    return Error{shown(record) + " is no command that the AOF can hold"};
  const KeyRange range = key_range(*spec, record.argv);
  if (range.count != 1 || range.first != record.key_index)
    return Error{shown(record) + " names another key than its record"};
  Args args(record.argv);
  args.set_keys(&key.position, 1, range.first, range.step);
  // These also stand for expired members (effects.h), so they ignore expiry.
  if (spec->flags & kRemovesMembers) now_ms = kBeforeAllExpiry;
  const TimeOverride then(keyspace, ignores_expiry_ ? kBeforeAllExpiry : now_ms);
  if (ignores_expiry_ && !stores_present(*spec, record.argv)) now_ms = kBeforeAllExpiry;
  return run(*spec, args, record, server_.shards.all(), now_ms);
}

// FLUSHDB and its kin. Also side data without keys, which the first shard stands for.
Status Replay::apply_to_databases(const Record& record, int64_t now_ms) {
  SideData* const kind = server_.side_data.of_command(record.argv[0]);
  if (kind != nullptr && !kind->traits.has_keys)
    return first_ > 0 ? Ok{} : kind->apply(record.argv, nullptr);
  const int databases = shards_[0]->keyspace.databases();
  RETURN_IF_ERROR(check_database(record.db, databases));
  const CommandSpec* const spec = replayed_row(record.argv);
  if (spec == nullptr || !may_be_written(*spec) || spec->route == Route::kKeys ||
      !routable(spec, record.argv))
    return Error{shown(record) + " is no command that the AOF can hold"};
  if (spec->route != Route::kAll && first_ > 0) return Ok{};
  for (Shard* shard : shards_) shard->keyspace.set_time({shard->keyspace.clock_ms(), now_ms});
  return run(*spec, Args(record.argv), record, shards_, now_ms);
}

Status Replay::run(const CommandSpec& spec, Args args, const Record& record,
                   std::span<Shard* const> shards, int64_t now_ms) {
  const std::string error = execute_here(spec, args, record.db, now_ms, shards);
  return error.empty() ? Status(Ok{}) : Error{shown(record) + " replied " + error};
}

Result<std::string> Replay::run_request(std::span<const Bytes> argv, int db, Effects* effects) {
  ASSERT_EQ(shards_.size(), server_.shards.size());
  if (SideData* const kind = server_.side_data.of_command(argv[0])) {
    RETURN_IF_ERROR(kind->apply(argv, effects));
    if (kind == &server_.replica_set_records) server_.search->follow();
    return std::string();
  }
  const CommandSpec* const spec = replayed_row(argv);
  const bool may_run =
      spec != nullptr && (may_be_written(*spec) || (accepts_scripts_ && is_script_command(*spec)));
  if (!may_run || !routable(spec, argv))
    return Error{"the command " + printable(argv[0], kNameShown) + " cannot be repeated here"};
  const KeyRange range = spec->route == Route::kKeys ? key_range(*spec, argv) : KeyRange{};
  std::vector<Position> positions;
  positions.reserve(range.count);
  for (size_t i = 0; i < range.count; i++)
    positions.push_back(key_position(argv[range.arg_index(i)]));
  Args args(argv);
  args.set_keys(positions.data(), range.count, range.first, range.step);
  const auto stop_time = [](Shard& shard) {
    shard.keyspace.set_time({shard.keyspace.clock_ms(), kBeforeAllExpiry});
  };
  for (const Position position : positions) stop_time(server_.shards.of(position));
  if (spec->route != Route::kKeys) {
    for (Shard* shard : shards_) stop_time(*shard);
  }
  if (spec->route == Route::kAll &&
      (spec->name == "flushall" || (spec->name == "flushdb" && db == 0)))
    server_.search->note_flush(SearchIndexes::Flusher::kMaster, effects);
  // A deadline that has passed is kept like any other: a later request may prolong it.
  const int64_t now_ms = stores_present(*spec, argv) ? wall_clock_ms() : kBeforeAllExpiry;
  return execute_here(*spec, args, db, now_ms, server_.shards.all(), effects);
}

Result<std::string> Replay::run_with_map_ttl(std::span<const Bytes> argv, int db,
                                             Effects* effects) {
  if (effects != nullptr) effects->set_repeats_map_ttl(true);
  Result<std::string> error = run_request(argv, db, effects);
  if (effects != nullptr) effects->set_repeats_map_ttl(false);
  const CommandSpec* const spec = replayed_row(argv);
  if (!error.ok() || !error->empty() || spec == nullptr || spec->route != Route::kKeys)
    return error;
  if (const KeyRange range = key_range(*spec, argv); range.count > 0) {
    const Key key(argv[range.first]);
    home_of(key)->set_map_ttl(db, key, true);
  }
  return error;
}

Result<std::string> Replay::run_for_script(std::span<const Bytes> argv, int db, Effects* effects,
                                           int resp) {
  client_.in_script = true;
  client_.resp = resp;
  Result<std::string> reply = run_request(argv, db, effects);
  client_.in_script = false;
  return reply;
}

void Replay::publish(ChannelKind kind, Bytes channel, Bytes message, Effects* effects) {
  if (effects == nullptr) {
    server_.channels.publish(kind, channel, message);
  } else {
    effects->post_later(*server_.loops[0],
                        new LaterMessage(server_.channels, kind, channel, message));
  }
}

// Returns the error that the command replied, or nothing. A script gets the whole reply.
std::string Replay::execute_here(const CommandSpec& spec, Args args, int db, int64_t now_ms,
                                 std::span<Shard* const> shards, Effects* effects) {
  client_.db = db;
  std::string reply;
  {
    Output output;
    output.open(&arena_);
    const Request request{nullptr, &spec, args};
    Call call(server_, request, client_, {now_ms, nullptr, effects}, output);
    call.keys.narrow(shards);
    ModeScope as_recorded(Keyspace::kWithoutMapTtl);
    if (spec.route != Route::kKeys) {
      for (Shard* shard : shards) as_recorded.add(shard->keyspace);
    }
    for (size_t i = 0; i < args.key_count(); i++) as_recorded.add(call.keys.at(args.key(i)));
    const Outcome outcome = call.run(CallSite::kReplay);
    output.close();
    if (client_.in_script || outcome != Outcome::kRan || call.reply.failed())
      reply = text_of(output);
    if (outcome == Outcome::kRejected && reply.starts_with("-TIER")) has_met_tier_fault_ = true;
  }
  if (arena_.used() > kArenaKept) arena_.reset();
  return client_.in_script ? reply : reply.substr(0, reply.find('\r'));
}

// The command and its key, for people.
std::string Replay::shown(const Record& record) {
  std::string text = printable(record.argv[0], kNameShown);
  if (record.key_index != 0) text += " " + log::user_data(record.key_name(), kNameShown);
  return text;
}

}  // namespace cobnut
