#include "store_drivers/client_session.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "store_drivers/hex.h"
#include "store_drivers/one_line.h"

namespace cobnut::store_drivers {
namespace {

constexpr size_t kQueryKeysMax = 1'000;  // also of a page of SCAN
constexpr size_t kGatheredBytesMax = 16 << 20;
constexpr size_t kTransactionCommandsMax = 30'000;  // 10,000 hashes with their expiries
constexpr size_t kRequestBytesMax = 1 << 30;        // also of a transaction
constexpr size_t kArgumentOverheadBytes = 64;       // counts against these limits
constexpr size_t kOutputBytesMax = 64 * 1024;
constexpr size_t kOwnerBytesMax = 200;
constexpr int64_t kScanCountDefault = 100;
constexpr ParserLimits kRequestLimits{.bulk_bytes_max = kValueBytesMax, .args_max = 10'000};

std::string numbered(char type, int64_t number) { return type + to_text(number) + "\r\n"; }

std::string error_code(const Failure& failure) {
  switch (failure.cause) {
    case Failure::kUnavailable:
    case Failure::kMisconfigured:
      break;
    case Failure::kFenced:
      return "FENCED";
    case Failure::kRefused:
      return "ERR";
    case Failure::kFailed:
      return "FAILED";
    case Failure::kTryAgain:
      return "LATER";
    case Failure::kSlowDown:
      return "SLOWDOWN " + to_text(failure.wait_ms);
  }
  return "TRYAGAIN";
}

std::string error_reply(const Failure& failure) {
  return "-" + error_code(failure) + " " + one_line(failure.text) + "\r\n";
}

std::string expiry_reply(const std::optional<Row>& row) {
  if (row && row->failure) return error_reply(*row->failure);
  return numbered(':', row ? row->expires_ms.value_or(-1) : -2);
}

size_t bytes_of(std::span<const Bytes> argv) {
  size_t bytes = 0;
  for (const Bytes arg : argv) bytes += arg.size() + kArgumentOverheadBytes;
  return bytes;
}

Failure wrong_arguments(Bytes name) { return refused("wrong arguments for " + in_quotes(name)); }

Failure wrong_type(const Settings& settings) {
  return refused(settings.has_hashes() ? "this store holds hashes" : "this store holds strings");
}

void keep_worse(MaybeFailure& worst, const MaybeFailure& failure) {
  if (failure && (!worst || (failure->ends_session() && !worst->ends_session()))) worst = failure;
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

bool ClientSession::receive(Bytes bytes) {
  input_ += bytes;
  for (Bytes rest = input_;; rest.remove_prefix(parser_.consumed())) {
    arena_.reset();
    const auto outcome = parser_.next(rest, kRequestLimits, arena_);
    if (outcome == RequestParser::Outcome::kRequest) {
      if (parser_.argv().empty()) continue;
      if (settings_.follows && !transaction_ && equal_ignore_case(parser_.argv()[0], "HELLO")) {
        subscription_ = rest;
        return false;
      }
      run(parser_.argv());
      continue;
    }
    const bool is_error = outcome == RequestParser::Outcome::kError;
    if (is_error || rest.size() > kRequestBytesMax) {
      load();
      reply("-" + one_line(is_error ? parser_.error() : "ERR the request exceeds 1 GiB") + "\r\n");
      return false;
    }
    input_.erase(0, input_.size() - rest.size());
    if (input_.empty()) input_.shrink_to_fit();
    return true;
  }
}

void ClientSession::run(Argv argv) {
  static const std::map<Bytes, Read::Command> reads = {{"GET", Read::kGet},
                                                       {"MGET", Read::kMget},
                                                       {"HGETALL", Read::kHgetall},
                                                       {"PEXPIRETIME", Read::kPexpiretime}};
  const std::string name = to_upper(argv[0]);
  const Argv arguments = argv.subspan(1);
  if (transaction_ && name != "EXEC" && name != "DISCARD") {
    if (!transaction_->failure) transaction_->failure = add_write(*transaction_, name, arguments);
    return reply("+QUEUED\r\n");
  }
  MaybeFailure failure;
  if (const auto read = reads.find(name); read == reads.end()) {
    load();
    owed_expiries_.clear();
    failure = run_other(name, arguments);
  } else if (arguments.empty() || (arguments.size() > 1 && read->second != Read::kMget)) {
    failure = wrong_arguments(name);
  } else {
    failure = gather(read->second, arguments);
  }
  if (!failure) return;
  load();  // keeps the replies in order
  reply(error_reply(*failure));
}

// ---- Reads

MaybeFailure ClientSession::gather(Read::Command command, Argv keys) {
  const bool is_expiry = command == Read::kPexpiretime;
  if (!is_expiry && settings_.loads && (command == Read::kHgetall) != settings_.has_hashes()) {
    return wrong_type(settings_);
  }
  if (keys.size() > kQueryKeysMax) return refused("MGET takes at most 1000 keys");
  const auto is_new = [&](Bytes key) { return !rows_.contains(std::string(key)); };
  if (rows_.size() + std::ranges::count_if(keys, is_new) > kQueryKeysMax ||
      read_bytes_ > kGatheredBytesMax) {
    load();
  }
  if (is_expiry && reads_.empty()) {
    if (const auto owed = owed_expiries_.extract(std::string(keys[0]))) {
      reply(owed.mapped());
      return {};
    }
  }
  reads_.push_back({command, {}});
  for (const Bytes key : keys)
    reads_.back().rows.emplace_back(rows_.emplace(key, std::nullopt).first);
  read_bytes_ += bytes_of(keys);
  return {};
}

void ClientSession::load() {
  if (reads_.empty()) return;
  owed_expiries_.clear();
  const MaybeFailure failure = driver_.load(rows_);
  MaybeFailure worst = failure;
  for (const auto& [key, row] : rows_) {
    if (row) keep_worse(worst, row->failure);
  }
  noted(worst, OutageLog::kLoad);
  const std::string error = failure ? error_reply(*failure) : "";
  for (const Read& read : reads_) {
    failure ? reply(error) : answer(read);
    for (const auto& row : read.rows) {
      if (read.command == Read::kPexpiretime) {
        owed_expiries_.erase(row->first);
      } else {
        owed_expiries_[row->first] = failure ? error : expiry_reply(row->second);
      }
    }
  }
  reads_.clear();
  rows_.clear();
  read_bytes_ = 0;
}

void ClientSession::answer(const Read& read) {
  if (read.command == Read::kMget) reply(numbered('*', read.rows.size()));
  for (const auto& entry : read.rows) {
    const std::optional<Row>& row = entry->second;
    if (read.command == Read::kPexpiretime) {
      reply(expiry_reply(row));
    } else if (!row) {
      reply(read.command == Read::kHgetall ? "*0\r\n" : "$-1\r\n");
    } else if (row->failure) {
      reply(error_reply(*row->failure));
    } else if (read.command != Read::kHgetall) {
      reply_bulk(row->value);
    } else {
      reply(numbered('*', 2 * row->fields.size()));
      for (const auto& [field, value] : row->fields) {
        reply_bulk(field);
        reply_bulk(value);
      }
    }
  }
}

void ClientSession::end_query() {
  if (input_.empty()) owed_expiries_.clear();
}

// ---- Writes

MaybeFailure ClientSession::begin_transaction(Argv arguments) {
  TransactionTimeouts timeouts;
  if (!arguments.empty()) {
    const auto ms_of = [this](Bytes text) {
      return static_cast<int>(
          std::clamp<int64_t>(parse_int(text).value_or(-1), -1, settings_.timeout_ms));
    };
    timeouts = {ms_of(arguments.front()), ms_of(arguments.back())};
    if (arguments.size() != 2 || timeouts.lock_ms < 1 || timeouts.statement_ms < 0)
      return wrong_arguments("MULTI");
  }
  transaction_ = Transaction{.timeouts = timeouts};
  reply("+OK\r\n");
  return {};
}

MaybeFailure ClientSession::add_write(Transaction& transaction, Bytes name, Argv arguments) const {
  const bool is_put =
      name == "PUT" && settings_.kind != DriverKind::kHttp && settings_.save_sql.empty();
  if (!is_put && name != "SET" && name != "DEL" && name != "HSET" && name != "PEXPIREAT") {
    return transaction_ ? refused(in_quotes(name) + " cannot be part of a transaction")
                        : unknown_command(name);
  }
  if (settings_.is_read_only) return refused("this store is read-only");
  if (name == (settings_.has_hashes() ? "SET" : "HSET")) return wrong_type(settings_);
  transaction.bytes += bytes_of(arguments);
  if (transaction.bytes > kRequestBytesMax ||
      transaction.commands.size() == kTransactionCommandsMax) {
    return refused("a transaction has at most 30000 commands and 1 GiB");
  }
  const size_t count = arguments.size();
  if (count == 0) return wrong_arguments(name);
  std::vector<Write>& writes = transaction.writes;
  const std::string key(arguments[0]);
  const auto follows = [&](Write::Action action) {
    return !writes.empty() && writes.back().action == action && writes.back().key == key;
  };
  const std::optional<int64_t> time = count > 1 ? parse_int(arguments.back()) : std::nullopt;
  std::string fixed_reply;
  if (is_put) {
    std::optional<Write> write = parse_put(arguments, settings_.has_hashes());
    if (!write) return wrong_arguments(name);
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
    if (follows(Write::kSave) && !transaction.commands.back().reply.empty()) {
      fixed_reply = numbered(':', 1);
    } else {
      writes.push_back({Write::kExpire, key});
    }
    writes.back().row.expires_ms = time;
  } else {
    return wrong_arguments(name);
  }
  transaction.commands.push_back({writes.size() - 1, fixed_reply});
  return {};
}

MaybeFailure ClientSession::commit(Transaction& transaction, bool as_array) {
  if (transaction.failure) return transaction.failure;
  settings_.timeouts = transaction.timeouts;
  MaybeFailure failure = driver_.write(transaction.writes);
  MaybeFailure worst = failure;
  unsigned needs = 0;
  for (const Write& write : transaction.writes) {
    keep_worse(worst, write.failure);
    if (write.action == Write::kSave) needs |= OutageLog::kSave;
    if (write.action == Write::kDelete) needs |= OutageLog::kDelete;
  }
  noted(worst, needs);
  if (failure) return failure;
  if (as_array) reply(numbered('*', transaction.commands.size()));
  for (const Queued& command : transaction.commands) {
    const Write& write = transaction.writes[command.write];
    if (write.failure) {
      reply(error_reply(*write.failure));
    } else if (!command.reply.empty()) {
      reply(command.reply);
    } else {
      reply(numbered(':', write.found && write.has_defaults ? 2 : int{write.found}));
    }
  }
  return {};
}

// ---- The other commands

MaybeFailure ClientSession::run_other(Bytes name, Argv arguments) {
  if (name == "SCAN") return scan(arguments);
  if (name == "CATALOG") return arguments.empty() ? tell_catalog() : wrong_arguments(name);
  if (name == "FENCE" || name == "CLAIM" || name == "JOIN") return take_name(name, arguments);
  if (name == "MULTI") return begin_transaction(arguments);
  if (name == "HELLO") {
    return refused(unknown_command(name).text +
                   "; only postgres and sqlite report changes, with --follow yes");
  }
  if (name == "TIMEOUT") {
    if (arguments.size() != 1) return wrong_arguments(name);
    if (const Status set = set_timeout(settings_, arguments[0]); !set) return refused(set.error());
    reply("+OK\r\n");
    return {};
  }
  if (name == "EXEC" || name == "DISCARD") {
    std::optional<Transaction> ended = std::exchange(transaction_, std::nullopt);
    if (!ended) return refused(std::string(name) + " without MULTI");
    if (!arguments.empty()) return wrong_arguments(name);
    if (name == "EXEC") return commit(*ended, true);
    reply("+OK\r\n");
    return {};
  }
  if (name != "PING" && name != "COLUMNS") {
    Transaction alone;
    alone.failure = add_write(alone, name, arguments);
    return commit(alone, false);
  }
  if (!arguments.empty()) return wrong_arguments(name);
  if (name == "PING") {
    if (auto failure = noted(driver_.ping())) return failure;
    reply("+PONG\r\n");
  } else {
    if (!settings_.has_hashes()) return wrong_type(settings_);
    std::vector<std::string> names;
    if (auto failure = noted(driver_.fields(names))) return failure;
    reply_array(names);
  }
  return {};
}

MaybeFailure ClientSession::take_name(Bytes command, Argv arguments) {
  const Bytes owner = arguments.size() == 2 ? arguments[1] : Bytes();
  if (arguments.empty() || arguments.size() > 2 || owner.size() > kOwnerBytesMax ||
      (command != "FENCE" && owner.empty())) {
    return wrong_arguments(command);
  }
  wants_name_ = true;
  if (command != "CLAIM") {
    MaybeFailure failure = command == "JOIN" ? driver_.join(arguments[0], owner)
                                             : noted(driver_.fence(arguments[0], owner));
    if (failure) return failure;
    reply("+OK\r\n");
    return {};
  }
  Claim claim = Claim::kFree;
  if (auto failure = noted(driver_.claim(arguments[0], owner, claim))) return failure;
  reply(claim == Claim::kKept ? "+KEPT\r\n" : claim == Claim::kUsed ? "+USED\r\n" : "+FREE\r\n");
  return {};
}

// A cursor is "k" and the last key of the previous page, in hex.
MaybeFailure ClientSession::scan(Argv arguments) {
  const bool has_count = arguments.size() == 3 && equal_ignore_case(arguments[1], "COUNT");
  const int64_t count = has_count ? parse_int(arguments[2]).value_or(0) : kScanCountDefault;
  if ((arguments.size() != 1 && !has_count) || count < 1) return wrong_arguments("SCAN");
  const Bytes cursor = arguments[0];
  const auto after = cursor.starts_with('k') ? from_hex(cursor.substr(1)) : std::nullopt;
  if (!after && cursor != "0") return refused("invalid cursor");
  Page page;
  if (auto failure = noted(driver_.scan(after, std::min<size_t>(count, kQueryKeysMax), page))) {
    return failure;
  }
  reply("*2\r\n");
  reply_bulk(page.last ? "k" + to_hex(*page.last) : "0");
  reply_array(page.keys);
  return {};
}

MaybeFailure ClientSession::tell_catalog() {
  TableCatalog catalog;
  if (auto failure = noted(driver_.catalog(catalog))) return failure;
  reply("*5\r\n");
  reply_bulk(catalog.database);
  reply(numbered(':', catalog.has_checks));
  reply_array(catalog.tables);
  reply_array(catalog.reached);
  reply_array(catalog.key_parts);
  return {};
}

// The operator hears only of failures that end the session. Others may show a key or a value.
MaybeFailure ClientSession::noted(MaybeFailure failure, unsigned needs) {
  needs |= wants_name_ ? OutageLog::kWriter : OutageLog::kReader;
  if (failure && failure->ends_session()) outage_.note_failure(needs, failure->text);
  if (!failure && driver_.has_worked()) outage_.note_success(needs);
  return failure;
}

// ---- Replies

void ClientSession::reply(Bytes bytes) {
  if (output_.size() + bytes.size() > kOutputBytesMax) flush();
  if (bytes.size() > kOutputBytesMax) return send_(bytes);
  output_ += bytes;
}

void ClientSession::reply_bulk(Bytes bytes) {
  reply(numbered('$', bytes.size()));
  reply(bytes);
  reply("\r\n");
}

void ClientSession::reply_array(std::span<const std::string> elements) {
  reply(numbered('*', elements.size()));
  for (const std::string& element : elements) reply_bulk(element);
}

void ClientSession::flush() {
  if (!output_.empty()) send_(output_);
  output_.clear();
}

}  // namespace cobnut::store_drivers
