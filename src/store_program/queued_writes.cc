#include "store_program/queued_writes.h"

#include <utility>

#include "store_program/replies.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kTransactionCommandsMax = 30'000;  // 10,000 hashes with their expiries

Failure condition_without_put() { return refused("a PUT of its key must follow WAS"); }

std::string bulk_or_nil(const std::optional<std::string>& text) {
  return text ? numbered('$', text->size()) + *text + "\r\n" : "$-1\r\n";
}

std::string failed_conditions_reply(const Write& write) {
  std::string elements;
  int64_t count = 0;
  for (const Condition& condition : write.conditions) {
    if (!condition.has_failed) continue;
    elements += bulk_or_nil(condition.field) + bulk_or_nil(condition.present);
    count += 2;
  }
  return count == 0 ? bulk_or_nil(std::nullopt) : numbered('*', count) + elements;
}

// The arguments are: key scope expiry count [field value]... [field]...
std::optional<Write> parse_put(std::span<const Bytes> arguments, bool has_hashes) {
  static const std::map<Bytes, Write::Scope> scopes = {{"PATCH", Write::kPatch},
                                                       {"UPDATE", Write::kUpdate},
                                                       {"CREATE", Write::kCreate},
                                                       {"REPLACE", Write::kReplace}};
  if (arguments.size() < 4) return std::nullopt;
  const auto scope = scopes.find(to_upper(arguments[1]));
  const int64_t count = parse_int(arguments[3]).value_or(-1);
  const std::span<const Bytes> rest = arguments.subspan(4);
  if (scope == scopes.end() || count < 0 || count > std::ssize(rest) / 2) return std::nullopt;
  Write write{.action = Write::kSave,
              .key = std::string(arguments[0]),
              .row = {.expires_ms = parse_int(arguments[2])},
              .scope = scope->second,
              .removed = {rest.begin() + 2 * count, rest.end()},
              .has_value = count > 0,
              .keeps_expiry = equal_ignore_case(arguments[2], "KEEP")};
  if (!write.row.expires_ms && !write.keeps_expiry && !equal_ignore_case(arguments[2], "NONE")) {
    return std::nullopt;
  }
  if (has_hashes) {
    for (int64_t i = 0; i < 2 * count; i += 2) write.row.fields[std::string(rest[i])] = rest[i + 1];
    return write;
  }
  if (count > 1 || !write.removed.empty()) return std::nullopt;
  if (count == 1) write.row.value = rest[1];
  return write;
}

}  // namespace

void QueuedWrites::add(ServedMap& map, Bytes name, Argv arguments) {
  if (!failure_) failure_ = add_request(map, name, arguments);
}

void QueuedWrites::fail(const Failure& failure) {
  if (!failure_) failure_ = failure;
}

MaybeFailure QueuedWrites::add_request(ServedMap& map, Bytes name, Argv arguments) {
  const Settings& settings = map.settings;
  const bool is_sql = settings.kind != DriverKind::kHttp;
  const bool takes_put = is_sql && settings.save_sql.empty();
  const bool is_guard =
      timeouts_ && ((name == "WAS" && takes_put) ||
                    (is_sql && (name == "KEEP" || name == "REORDER" || name == "MARK")));
  if (!is_guard && !(name == "PUT" && takes_put) && name != "SET" && name != "DEL" &&
      name != "HSET" && name != "PEXPIREAT") {
    return timeouts_ ? refused(in_quotes(name) + " cannot be part of a transaction")
                     : unknown_command(name);
  }
  if (settings.is_read_only) return refused("this store is read-only");
  if (name == (settings.has_hashes() ? "SET" : "HSET")) return wrong_type(settings);
  bytes_ += bytes_of(arguments);
  if (bytes_ > kRequestBytesMax || (!is_guard && commands_.size() == kTransactionCommandsMax))
    return refused("a transaction has at most 30000 commands and 1 GiB");
  if (name == "MARK") return add_mark(arguments);
  maps_[map.driver.get()] = &map;
  if (!is_sql && maps_.size() > 1) return refused("only SQL has transactions over several maps");
  if (!conditioned_.conditions.empty() && name != "KEEP" && name != "REORDER" &&
      ((name != "WAS" && name != "PUT") || conditioned_.map != map.driver.get() ||
       arguments.empty() || arguments[0] != conditioned_.key)) {
    return condition_without_put();
  }
  return is_guard ? add_guard(map, name, arguments) : add_write(map, name, arguments);
}

MaybeFailure QueuedWrites::add_mark(Argv arguments) {
  const std::vector<std::string> words(arguments.begin(), arguments.end());
  if (words.size() != 5 || parse_uint(words[1]).value_or(UINT64_MAX) >= kWriterSessions)
    return wrong_arguments("MARK");
  transaction_.marks.push_back({words[0], words[1], words[2], words[3], words[4]});
  return {};
}

MaybeFailure QueuedWrites::add_guard(ServedMap& map, Bytes name, Argv arguments) {
  const size_t count = arguments.size();
  if (name == "REORDER" && count == 0) {
    transaction_.may_reorder = true;
  } else if (name == "KEEP" && count == 1) {
    transaction_.kept_keys[map.driver.get()].emplace_back(arguments[0]);
  } else if (name == "WAS" && (count == 2 || count == 3)) {
    conditioned_.map = map.driver.get();
    conditioned_.key = arguments[0];
    conditioned_.conditions.push_back({std::string(arguments[1])});
    if (count == 3) conditioned_.conditions.back().value = arguments[2];
  } else {
    return wrong_arguments(name);
  }
  return {};
}

MaybeFailure QueuedWrites::add_write(ServedMap& map, Bytes name, Argv arguments) {
  const size_t count = arguments.size();
  if (count == 0) return wrong_arguments(name);
  std::vector<Write>& writes = transaction_.writes;
  const std::string key(arguments[0]);
  const auto follows = [&](Write::Action action) {
    return !writes.empty() && writes.back().action == action && writes.back().key == key &&
           writes.back().map == map.driver.get();
  };
  const std::optional<int64_t> time = count > 1 ? parse_int(arguments.back()) : std::nullopt;
  std::string fixed_reply;
  if (name == "PUT") {
    std::optional<Write> write = parse_put(arguments, map.settings.has_hashes());
    if (!write) return wrong_arguments(name);
    write->conditions = std::exchange(conditioned_.conditions, {});
    writes.push_back(std::move(*write));
  } else if (name == "DEL" && count == 1) {
    writes.push_back({Write::kDelete, key});
  } else if (name == "SET" &&
             (count == 2 || (count == 4 && equal_ignore_case(arguments[2], "PXAT") && time))) {
    writes.push_back({Write::kSave, key, {.value = std::string(arguments[1])}, Write::kPatch});
    if (count == 4) writes.back().row.expires_ms = time;
    fixed_reply = "+OK\r\n";
  } else if (name == "HSET" && count % 2 == 1) {
    if (!follows(Write::kDelete)) return refused("HSET must follow DEL of its key, inside MULTI");
    writes.back().action = Write::kSave;
    auto& fields = writes.back().row.fields;
    for (size_t i = 1; i < count; i += 2) fields[std::string(arguments[i])] = arguments[i + 1];
    fixed_reply = numbered(':', fields.size());
  } else if (name == "PEXPIREAT" && count == 2 && time) {
    // It joins SET and HSET, which have fixed replies. PUT brings its own expiry.
    if (follows(Write::kSave) && !commands_.back().reply.empty()) {
      fixed_reply = numbered(':', 1);
    } else {
      writes.push_back({Write::kExpire, key});
    }
    writes.back().row.expires_ms = time;
  } else {
    return wrong_arguments(name);
  }
  writes.back().map = map.driver.get();
  commands_.push_back({writes.size() - 1, fixed_reply});
  return {};
}

MaybeFailure QueuedWrites::commit(ServedMap& current, std::string& reply) {
  if (!conditioned_.conditions.empty()) fail(condition_without_put());
  if (failure_) return failure_;
  Driver* first = transaction_.writes.empty() ? current.driver.get() : transaction_.writes[0].map;
  if (transaction_.writes.empty()) maps_ = {{first, &current}};
  for (const auto& [driver, map] : maps_)
    map->settings.timeouts = timeouts_.value_or(TransactionTimeouts());
  transaction_.failed_map = first;
  MaybeFailure failure = first->write(transaction_);
  note_outcome(failure);
  if (failure && !transaction_.has_failed_conditions) return failure;
  if (timeouts_) reply = numbered('*', commands_.size());
  for (const Command& command : commands_) reply += reply_of(command);
  return {};
}

void QueuedWrites::note_outcome(const MaybeFailure& failure) const {
  for (const auto& [driver, map] : maps_) {
    if (failure && driver != transaction_.failed_map) continue;
    MaybeFailure worst = failure;
    unsigned needs = 0;
    for (const Write& write : transaction_.writes) {
      if (write.map != driver) continue;
      keep_worse(worst, write.failure);
      if (write.action == Write::kSave) needs |= OutageLog::kSave;
      if (write.action == Write::kDelete) needs |= OutageLog::kDelete;
    }
    map->noted(worst, needs);
  }
}

std::string QueuedWrites::reply_of(const Command& command) const {
  const Write& write = transaction_.writes[command.write];
  if (transaction_.has_failed_conditions) return failed_conditions_reply(write);
  if (write.failure) return error_reply(*write.failure);
  if (!command.reply.empty()) return command.reply;
  return numbered(':', write.found && write.has_defaults ? 2 : int{write.found});
}

}  // namespace cobnut::store_program
