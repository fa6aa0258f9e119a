#include "store_program/client_session.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "store_program/hex.h"
#include "store_program/replies.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kQueryKeysMax = 1'000;  // also of a page of SCAN
constexpr size_t kGatheredBytesMax = 16 << 20;
constexpr size_t kOutputBytesMax = 64 * 1024;
constexpr size_t kOwnerBytesMax = 200;
constexpr size_t kMapsOfClientMax = 1'024;
constexpr int64_t kScanCountDefault = 100;
constexpr ParserLimits kRequestLimits{.bulk_bytes_max = kValueBytesMax, .args_max = 10'000};

std::string expiry_reply(const std::optional<Row>& row) {
  if (row && row->failure) return error_reply(*row->failure);
  return numbered(':', row ? row->expires_ms.value_or(-1) : -2);
}

}  // namespace

bool ClientSession::receive(Bytes bytes) {
  input_ += bytes;
  for (Bytes rest = input_;; rest.remove_prefix(parser_.consumed())) {
    arena_.reset();
    const auto outcome = parser_.next(rest, kRequestLimits, arena_);
    if (outcome == RequestParser::Outcome::kRequest) {
      if (parser_.argv().empty()) continue;
      if (map_ && settings().follows && !transaction_ &&
          equal_ignore_case(parser_.argv()[0], "HELLO")) {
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
    queue(name, arguments);
    return reply("+QUEUED\r\n");
  }
  MaybeFailure failure;
  if (const auto read = reads.find(name); read == reads.end()) {
    load();
    owed_expiries_.clear();
    failure = run_other(name, arguments);
  } else if (!map_) {
    failure = why_no_map_;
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
  if (!is_expiry && settings().loads && (command == Read::kHgetall) != settings().has_hashes()) {
    return wrong_type(settings());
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
  const MaybeFailure failure = map_->driver->load(rows_);
  MaybeFailure worst = failure;
  for (const auto& [key, row] : rows_) {
    if (row) keep_worse(worst, row->failure);
  }
  map_->noted(worst, OutageLog::kLoad);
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
          std::clamp<int64_t>(parse_int(text).value_or(-1), -1, settings().timeout_ms));
    };
    timeouts = {ms_of(arguments.front()), ms_of(arguments.back())};
    if (arguments.size() != 2 || timeouts.lock_ms < 1 || timeouts.statement_ms < 0)
      return wrong_arguments("MULTI");
  }
  transaction_ = QueuedWrites(timeouts);
  reply("+OK\r\n");
  return {};
}

void ClientSession::queue(Bytes name, Argv arguments) {
  if (name == "USE" && make_map_) {
    const MaybeFailure failure = arguments.size() == 1 ? use(arguments) : wrong_arguments(name);
    if (failure) transaction_->fail(*failure);
  } else if (map_) {
    transaction_->add(*map_, name, arguments);
  } else {
    transaction_->fail(why_no_map_);
  }
}

MaybeFailure ClientSession::commit(QueuedWrites& writes) {
  if (!map_) return why_no_map_;
  std::string replies;
  MaybeFailure failure = writes.commit(*map_, replies);
  if (!failure) reply(replies);
  // A client that knows USE also knows this word.
  if (failure && failure->ends_session() && writes.is_unstored() && map_ != first_.get())
    failure->text.insert(0, "UNSTORED ");
  return failure;
}

// ---- Maps

// After a failure no map is current, so that a pipelined request cannot reach another one.
MaybeFailure ClientSession::use(Argv arguments) {
  map_ = nullptr;
  const std::optional<uint64_t> id = arguments.empty() ? std::nullopt : parse_uint(arguments[0]);
  if (!id) return why_no_map_ = wrong_arguments("USE");
  if (arguments.size() > 1) {
    close_map(*id);
    if (maps_.size() == kMapsOfClientMax) return why_no_map_ = unavailable("too many maps");
    Result<std::shared_ptr<ServedMap>> map = make_map_({arguments.begin() + 1, arguments.end()});
    if (!map) return why_no_map_ = unavailable(map.error());
    if (has_own_timeout_) (*map)->settings.timeout_ms = first_->settings.timeout_ms;
    maps_[*id] = *map;
  }
  const auto found = maps_.find(*id);
  if (found == maps_.end()) return why_no_map_ = refused("there is no map " + std::to_string(*id));
  map_ = found->second.get();
  return {};
}

void ClientSession::close_map(uint64_t id) {
  const auto found = maps_.find(id);
  if (found == maps_.end()) return;
  found->second->driver->leave();
  if (map_ == found->second.get()) {
    map_ = nullptr;
    why_no_map_ = refused("the current map was closed");
  }
  maps_.erase(found);
}

MaybeFailure ClientSession::change_timeout(Bytes text) {
  if (const Status set = set_timeout(first_->settings, text); !set) return refused(set.error());
  for (const auto& [id, map] : maps_) map->settings.timeout_ms = first_->settings.timeout_ms;
  has_own_timeout_ = true;
  return {};
}

// ---- The other commands

MaybeFailure ClientSession::run_other(Bytes name, Argv arguments) {
  if (name == "MULTI") return begin_transaction(arguments);
  MaybeFailure failure;
  if (name == "USE" && make_map_) {
    failure = use(arguments);
  } else if (name == "CLOSE" && make_map_) {
    const auto id = arguments.size() == 1 ? parse_uint(arguments[0]) : std::nullopt;
    if (!id) return wrong_arguments(name);
    close_map(*id);
  } else if (name == "TIMEOUT") {
    failure = arguments.size() == 1 ? change_timeout(arguments[0]) : wrong_arguments(name);
  } else if (name == "EXEC" || name == "DISCARD") {
    std::optional<QueuedWrites> ended = std::exchange(transaction_, std::nullopt);
    if (!ended) return refused(std::string(name) + " without MULTI");
    if (!arguments.empty()) return wrong_arguments(name);
    if (name == "EXEC") return commit(*ended);
  } else {
    return map_ ? run_for_map(name, arguments) : why_no_map_;
  }
  if (!failure) reply("+OK\r\n");
  return failure;
}

MaybeFailure ClientSession::run_for_map(Bytes name, Argv arguments) {
  if (name == "CLOCK") return arguments.empty() ? tell_clock() : wrong_arguments(name);
  if (name == "METHOD") return arguments.empty() ? tell_method() : wrong_arguments(name);
  if (name == "SCAN") return scan(arguments);
  if (name == "CATALOG") return arguments.empty() ? tell_catalog() : wrong_arguments(name);
  if (name == "WRITERS") return arguments.empty() ? tell_writers() : wrong_arguments(name);
  if (name == "TYPES") return tell_types(arguments);
  if (name == "ADOPT") return adopt_writers(arguments);
  if (name == "FENCE" || name == "CLAIM" || name == "JOIN") return take_name(name, arguments);
  if (name == "HELLO") {
    return refused(unknown_command(name).text +
                   "; only postgres and sqlite report changes, with --follow yes");
  }
  if (name != "PING" && name != "COLUMNS") {
    QueuedWrites alone(std::nullopt);
    alone.add(*map_, name, arguments);
    return commit(alone);
  }
  if (!arguments.empty()) return wrong_arguments(name);
  if (name == "PING") {
    if (auto failure = map_->noted(map_->driver->ping())) return failure;
    reply("+PONG\r\n");
  } else {
    if (!settings().has_hashes()) return wrong_type(settings());
    std::vector<std::string> names;
    if (auto failure = map_->noted(map_->driver->fields(names))) return failure;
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
  map_->wants_name = true;
  if (command != "CLAIM") {
    MaybeFailure failure = command == "JOIN"
                               ? map_->driver->join(arguments[0], owner)
                               : map_->noted(map_->driver->fence(arguments[0], owner));
    if (failure) return failure;
    reply("+OK\r\n");
    return {};
  }
  Claim claim = Claim::kFree;
  if (auto failure = map_->noted(map_->driver->claim(arguments[0], owner, claim))) return failure;
  reply(claim == Claim::kKept ? "+KEPT\r\n" : claim == Claim::kUsed ? "+USED\r\n" : "+FREE\r\n");
  return {};
}

// A cursor is "k" and the last key of the previous page, in hex.
MaybeFailure ClientSession::scan(Argv arguments) {
  Page page;
  page.wants_left_out = arguments.size() > 1 && equal_ignore_case(arguments.back(), "LEFTOUT");
  arguments = arguments.first(arguments.size() - page.wants_left_out);
  const bool has_count = arguments.size() == 3 && equal_ignore_case(arguments[1], "COUNT");
  const int64_t count = has_count ? parse_int(arguments[2]).value_or(0) : kScanCountDefault;
  if ((arguments.size() != 1 && !has_count) || count < 1) return wrong_arguments("SCAN");
  const Bytes cursor = arguments[0];
  const auto after = cursor.starts_with('k') ? from_hex(cursor.substr(1)) : std::nullopt;
  if (!after && cursor != "0") return refused("invalid cursor");
  if (auto failure =
          map_->noted(map_->driver->scan(after, std::min<size_t>(count, kQueryKeysMax), page))) {
    return failure;
  }
  reply(numbered('*', 2 + page.wants_left_out));
  reply_bulk(page.last ? "k" + to_hex(*page.last) : "0");
  reply_array(page.keys);
  if (page.wants_left_out) reply_array(std::array{to_text(page.left_out), page.first_left_out});
  return {};
}

// These two work without the table. So their success must not end an outage in the log.
MaybeFailure ClientSession::tell_clock() {
  DatabaseClock clock;
  if (auto failure = map_->driver->read_clock(clock)) return map_->noted(failure);
  reply_array(std::array{clock.identity, to_text(clock.unix_ms)});
  return {};
}

MaybeFailure ClientSession::tell_method() {
  MirrorMethod method;
  if (auto failure = map_->driver->find_method(method)) return map_->noted(failure);
  reply_array(std::array{method.name(), one_line(method.reason)});
  return {};
}

MaybeFailure ClientSession::tell_catalog() {
  TableCatalog catalog;
  if (auto failure = map_->noted(map_->driver->catalog(catalog))) return failure;
  reply("*8\r\n");
  reply_bulk(catalog.database);
  reply(numbered(':', catalog.has_checks));
  reply_array(catalog.tables);
  reply_array(catalog.reached);
  reply_array(catalog.key_parts);
  reply(numbered(':', catalog.has_code));
  reply_array(catalog.related);
  constexpr const char* kDefaults[] = {"null", "constant", "computed"};
  std::vector<std::string> texts;
  for (const CatalogColumn& column : catalog.columns) {
    texts.insert(texts.end(), {column.name, column.is_linked ? "1" : "0",
                               kDefaults[static_cast<size_t>(column.default_kind)], column.constant,
                               column.is_decimal ? to_text(column.scale) : ""});
  }
  reply_array(texts);
  return {};
}

MaybeFailure ClientSession::tell_types(Argv arguments) {
  const bool is_cached = arguments.size() == 1 && equal_ignore_case(arguments[0], "CACHED");
  if (!is_cached && !arguments.empty()) return wrong_arguments("TYPES");
  TypedColumns columns;
  if (auto failure = map_->driver->types(is_cached, columns)) return failure;
  reply_bulk(encode_columns(columns));
  return {};
}

MaybeFailure ClientSession::tell_writers() {
  WritersFlaw flaw;
  if (auto failure = map_->noted(map_->driver->inspect_writers(flaw))) return failure;
  reply_flaw(flaw);
  return {};
}

MaybeFailure ClientSession::adopt_writers(Argv arguments) {
  if (arguments.size() != 3) return wrong_arguments("ADOPT");
  if (settings().is_read_only) return refused("this store is read-only");
  Adoption adoption{std::string(arguments[0]), std::string(arguments[1]),
                    std::string(arguments[2])};
  map_->settings.timeouts = {};
  if (auto failure = map_->noted(map_->driver->adopt_writers(adoption))) return failure;
  adoption.flaw.cause.empty() ? reply_array(adoption.ids) : reply_flaw(adoption.flaw);
  return {};
}

// ---- Replies

void ClientSession::reply_flaw(const WritersFlaw& flaw) {
  flaw.cause.empty() ? reply("+OK\r\n") : reply_bulk(flaw.text());
}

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

}  // namespace cobnut::store_program
