#include "store/store_link.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"
#include "store_protocol/store_protocol.h"
#include "types/json/pack.h"

namespace cobnut::store {
namespace {

using Reply = ParsedReply::Kind;
using Failure = StoreFailure::Kind;

MaybeStoreFailure first_error(std::span<const ParsedReply> replies) {
  for (const ParsedReply& reply : replies) {
    if (reply.is(Reply::kError)) return failure_in(reply.text);
    if (MaybeStoreFailure failed = first_error(reply.elements)) return failed;
  }
  return std::nullopt;
}

bool has_only_texts(const ParsedReply& reply) {
  return reply.is(Reply::kArray) &&
         std::ranges::all_of(reply.elements,
                             [](const ParsedReply& each) { return each.is(Reply::kBulk); });
}

std::vector<std::string> texts_of(const ParsedReply& reply, const std::string& prefix = {}) {
  std::vector<std::string> texts;
  texts.reserve(reply.elements.size());
  for (const ParsedReply& element : reply.elements)
    texts.push_back(prefix + std::string(element.text));
  return texts;
}

std::vector<CatalogColumn> columns_in(const std::vector<std::string>& texts) {
  using Default = CatalogColumn::Default;
  constexpr size_t kTextsOfColumn = 5;
  std::vector<CatalogColumn> columns;
  for (size_t i = 0; i + kTextsOfColumn <= texts.size(); i += kTextsOfColumn) {
    const Default kind = texts[i + 2] == "null"       ? Default::kNull
                         : texts[i + 2] == "constant" ? Default::kConstant
                                                      : Default::kComputed;
    columns.push_back({texts[i], texts[i + 1] == "1", kind, texts[i + 3], !texts[i + 4].empty(),
                       static_cast<int>(parse_int(texts[i + 4]).value_or(-1))});
  }
  return columns;
}

bool is_unknown_command(const MaybeStoreFailure& failed) {
  return failed && failed->kind == Failure::kRefused &&
         failed->cause.starts_with("unknown command");
}

MaybeStoreFailure refusal_of_document(Bytes text) {
  json::Buffer packed(json::kDocumentBytesMax);
  const Result<uint32_t> depth = json::pack(text, {}, packed);
  if (depth.ok()) return std::nullopt;
  return StoreFailure{Failure::kRefused, "the value is no JSON document: " + depth.error()};
}

}  // namespace

StoreLink::StoreLink(StoreProgram& program, const Store& store, StoreConnection& connection,
                     uint64_t map_id)
    : program_(program),
      store_(store),
      source_(store.source),
      stripped_(source_.strips_prefix ? prefix_of_map(store.name) : Bytes()),
      connection_(connection),
      map_id_(map_id) {}

// ---- queries

MaybeStoreFailure StoreLink::ping() {
  add({"PING"});
  MaybeStoreFailure failed = exchange();
  if (failed && failed->kind == Failure::kTryAgain && fenced_on_ != 0) return std::nullopt;
  if (failed && !failed->ends_session()) failed->kind = Failure::kUnavailable;
  return failed;
}

// A load usually also sends PEXPIRETIME for each key. A read-only mirror (a full copy of a SQL
// table) omits that command if the table has no expiry column. But HGETALL returns an empty hash
// both for a missing row and for a row of NULLs. So after an empty hash, the load is repeated with
// PEXPIRETIME, which returns -2 only for a missing row.
MaybeStoreFailure StoreLink::load(std::span<const Bytes> keys, std::vector<LoadResult>* results) {
  if (!source_.mirrors || !source_.is_sql() || store_.has_expiry || store_.writes())
    return load(keys, true, results);
  const MaybeStoreFailure failed = load(keys, false, results);
  const auto is_empty_hash = [](const LoadResult& each) {
    return each.row.kind == StoreRow::Kind::kHash && each.row.texts.empty();
  };
  return failed || std::ranges::none_of(*results, is_empty_hash) ? failed
                                                                 : load(keys, true, results);
}

MaybeStoreFailure StoreLink::load(std::span<const Bytes> keys, bool asks_expiry,
                                  std::vector<LoadResult>* results) {
  const bool has_hashes = store_.has_hashes;
  std::vector<Bytes> mget = {"MGET"};
  for (const Bytes key : keys) {
    if (has_hashes) {
      add({"HGETALL", row_key(key)});
    } else {
      mget.push_back(row_key(key));
    }
  }
  if (!has_hashes) add(mget);
  for (const Bytes key : keys.first(asks_expiry ? keys.size() : 0))
    add({"PEXPIRETIME", row_key(key)});
  const ParsedReply never{.kind = Reply::kInteger, .integer = kNoExpiry};
  if (MaybeStoreFailure failed = source_.kind == "http" ? talk() : exchange()) return failed;
  if (replies_[0].is(Reply::kError)) return failure_in(replies_[0].text);
  const std::span<const ParsedReply> values = has_hashes ? replies_ : replies_[0].elements;
  if (!has_hashes && values.size() != keys.size()) return broken(kUnexpected);
  results->assign(keys.size(), {});
  std::vector<RedisStore::Loaded> incomplete;
  for (size_t i = 0; i < keys.size(); i++) {
    const ParsedReply& value = values[i];
    const ParsedReply& expiry = asks_expiry ? replies_[replies_.size() - keys.size() + i] : never;
    if (value.is(Reply::kError) || expiry.is(Reply::kError)) {
      (*results)[i].failed = failure_in(value.is(Reply::kError) ? value.text : expiry.text);
      continue;
    }
    const bool fits = has_hashes ? has_only_texts(value) && value.elements.size() % 2 == 0
                                 : value.is(Reply::kBulk) || value.is(Reply::kNull);
    if (!fits || !expiry.is(Reply::kInteger) || expiry.integer < -2) return broken(kUnexpected);
    if (expiry.integer != -2 && (value.is(Reply::kNull) || !value.elements.empty()))
      incomplete.push_back({row_key(keys[i]), &(*results)[i]});
    if (value.is(Reply::kNull) || expiry.integer == -2) continue;
    if (store_.type == Type::kJson) (*results)[i].failed = refusal_of_document(value.text);
    if ((*results)[i].failed) continue;
    (*results)[i].row =
        has_hashes ? StoreRow{StoreRow::Kind::kHash, texts_of(value), expiry.integer}
                   : StoreRow{StoreRow::Kind::kString, {std::string(value.text)}, expiry.integer};
  }
  return source_.socket_path().empty() ? std::nullopt : redis_.complete(incomplete, has_hashes);
}

// Sets RowWrite::expiry_ms for this link's writes. Writing a whole row overwrites its expiry. So if
// such a write must keep the expiry, the current one is first read with PEXPIRETIME.
//
// If the row has expired meanwhile, the write gets the key's past expiry time, so that it does not
// bring the row back.
MaybeStoreFailure StoreLink::find_expiries(std::span<RowWrite> writes) {
  const int64_t now_ms = wall_clock_ms();
  std::vector<RowWrite*> asking;
  for (RowWrite& write : writes) {
    if (write.link != this) continue;
    const RowChange& change = *write.change;
    const bool has_parts = sends_parts(change);
    if (!has_parts || (store_.has_expiry && change.changes_expiry()))
      write.expiry_ms = change.row.expiry_ms;
    const bool has_expired = change.row.expiry_ms != kNoExpiry && change.row.expiry_ms <= now_ms;
    if (!change.keeps_expiry || (has_parts && !has_expired)) continue;
    add({"PEXPIRETIME", row_key(write.key)});
    asking.push_back(&write);
  }
  if (asking.empty()) return std::nullopt;
  if (MaybeStoreFailure failed = exchange()) return failed;
  for (size_t i = 0; i < asking.size(); i++) {
    const RowChange& change = *asking[i]->change;
    const ParsedReply& reply = replies_[i];
    if (!reply.is(Reply::kInteger) || reply.integer < -2) return broken(kUnexpected);
    if (reply.integer == -2) {
      asking[i]->expiry_ms =
          change.row.expiry_ms <= wall_clock_ms() ? change.row.expiry_ms : kNoExpiry;
    } else if (!sends_parts(change)) {
      asking[i]->expiry_ms = reply.integer;
    }
  }
  return std::nullopt;
}

// Returns true if the write names only the changed parts of its row (O8). The whole row is sent if
// the map uses custom SQL or a store that is not SQL. It is also sent for a hash write from an AOF
// of version 0.1.0, which does not list the changed fields.
bool StoreLink::sends_parts(const RowChange& change) const {
  return store_.takes_parts && change.kind == RowChange::Kind::kPut &&
         (change.scope != RowChange::Scope::kWhole || change.row.kind == StoreRow::Kind::kString);
}

// Queues "WAS key field old" for each value that the write was computed from, as in an HINCRBY. The
// store takes the write only if the field still equals `old` (O19). Without `old`, the field must
// have no value.
void StoreLink::add_conditions(const RowWrite& write) {
  const RowChange& change = *write.change;
  for (const RowChange::Basis& basis : change.bases) {
    const bool is_known = write.before != nullptr && write.before->fields.contains(basis.field);
    if (is_known || !change.fields.contains(basis.field)) continue;
    if (basis.old && change.scope != RowChange::Scope::kCreate) {
      add({"WAS", row_key(write.key), basis.field, *basis.old});
    } else {
      add({"WAS", row_key(write.key), basis.field});
    }
  }
}

void StoreLink::add_parts(const RowWrite& write) {
  add_conditions(write);
  const RowChange& change = *write.change;
  const std::optional<int64_t> expiry_ms = write.expiry_ms;
  const std::vector<std::string>& texts = change.row.texts;
  const bool is_hash = change.row.kind == StoreRow::Kind::kHash;
  const Bytes scope = is_hash && change.scope == RowChange::Scope::kCreate    ? "CREATE"
                      : is_hash && change.scope == RowChange::Scope::kReplace ? "REPLACE"
                                                                              : "PATCH";
  const std::string expiry = !expiry_ms               ? "KEEP"
                             : expiry_ms == kNoExpiry ? "NONE"
                                                      : to_text(*expiry_ms);
  std::vector<Bytes> argv = {"PUT", row_key(write.key), scope, expiry, {}};
  const size_t head = argv.size();
  std::set<Bytes> removed;
  if (is_hash) {
    for (const auto& field : change.fields) removed.emplace(field.first);
    for (size_t i = 0; i < texts.size(); i += 2) {
      if (removed.erase(texts[i]) > 0) argv.insert(argv.end(), {texts[i], texts[i + 1]});
    }
  } else if (change.scope == RowChange::Scope::kWhole || !change.fields.empty()) {
    argv.insert(argv.end(), {Bytes(), texts[0]});
  }
  const std::string pairs = std::to_string((argv.size() - head) / 2);
  argv[head - 1] = pairs;
  // With UPDATE instead of PATCH, the store never inserts, so a partial write cannot bring back a
  // deleted row (O16). A write that sets no value inserts nothing anyway.
  if (change.needs_row() && argv.size() > head) argv[2] = "UPDATE";
  argv.insert(argv.end(), removed.begin(), removed.end());
  add(argv);
}

void StoreLink::add_whole(const RowWrite& write) {
  const int64_t expiry_ms = write.expiry_ms.value_or(kNoExpiry);
  const Bytes key = row_key(write.key);
  if (redis_.add_write(key, *write.change, expiry_ms)) return;
  const StoreRow& row = write.change->row;
  const std::string expiry = to_text(expiry_ms);
  if (row.kind == StoreRow::Kind::kString) {
    const Bytes argv[] = {"SET", key, row.texts[0], "PXAT", expiry};
    return add(std::span(argv).first(expiry_ms == kNoExpiry ? 3 : 5));
  }
  if (write.change->kind != RowChange::Kind::kExpire) add({"DEL", key});
  // Redis has no hash without fields, so for an empty hash it gets only the DEL.
  if (row.kind == StoreRow::Kind::kHash && (!row.texts.empty() || source_.socket_path().empty())) {
    std::vector<Bytes> argv = {"HSET", key};
    argv.insert(argv.end(), row.texts.begin(), row.texts.end());
    add(argv);
  }
  if (write.change->kind != RowChange::Kind::kDelete && expiry_ms != kNoExpiry)
    add({"PEXPIREAT", key, expiry});
}

void StoreLink::add_use() {
  if (std::exchange(connection_.map_id, map_id_) != map_id_) add({"USE", std::to_string(map_id_)});
}

void StoreLink::begin_write(WriteTransaction& transaction) {
  if (transaction.refusal) return connection_.send(transaction.refusal);
  int64_t timeout_ms = transaction.limits.timeout_ms;
  std::set<StoreLink*> links;
  for (const RowWrite& write : transaction.writes) {
    if (!links.insert(write.link).second) continue;
    timeout_ms = std::max(timeout_ms, write.link->usual_timeout_ms());
    if (MaybeStoreFailure failed = write.link->find_expiries(transaction.writes))
      return connection_.send(std::move(failed));
  }
  const WriteLimits& limits = transaction.limits;
  if (source_.is_sql()) {
    add({"MULTI", to_text(limits.lock_wait_ms), to_text(limits.statement_ms)});
  } else {
    add({"MULTI"});
  }
  if (transaction.may_reorder) add({"REORDER"});
  for (const AttemptMark& mark : transaction.marks)
    add({"MARK", mark.name, mark.session, mark.owner, mark.predecessor, mark.id});
  for (const auto& [link, key] : transaction.kept) {
    link->add_use();
    add({"KEEP", link->row_key(key)});
  }
  for (RowWrite& write : transaction.writes) {
    write.link->add_use();
    write.has_parts = write.link->sends_parts(*write.change);
    const size_t before = connection_.added();
    if (write.has_parts) {
      write.link->add_parts(write);
    } else {
      write.link->add_whole(write);
    }
    write.commands = write.has_parts ? 1 : connection_.added() - before;
  }
  add({"EXEC"});
  ask(timeout_ms, false);
}

MaybeStoreFailure StoreLink::end_write(std::span<const RowWrite> writes,
                                       std::vector<RowWriteResult>* results) {
  MaybeStoreFailure failed = connection_.await_replies();
  if (!failed) program_.note_answer();
  if (!failed && source_.kind != "http") failed = first_error(replies_);
  if (!failed && replies_.back().is(Reply::kError)) failed = failure_in(replies_.back().text);
  if (failed && map_id_ != 0) connection_.map_id = StoreConnection::kUnknownMap;
  if (failed) return failed;
  std::span<const ParsedReply> rest = replies_.back().elements;
  for (const RowWrite& write : writes) {
    if (rest.size() < write.commands) return broken(kUnexpected);
    const auto own = rest.first(write.commands);
    rest = rest.subspan(write.commands);
    // Two replies to PUT show that the row may differ from the cached key, and set has_defaults.
    // The reply 2 means that the database has filled in or rounded a value. The reply 0 for a new
    // key means that the write set no field, so no row was inserted, although the cached key holds
    // the column defaults.
    const bool is_new = write.change->scope >= RowChange::Scope::kCreate;
    RowWriteResult& result = results->emplace_back(RowWriteResult{
        first_error(own),
        write.has_parts && (own[0].integer == 2 || (own[0].integer == 0 && is_new))});
    if (!source_.is_sql() || !own[0].is(Reply::kArray)) continue;
    failed = StoreFailure{Failure::kChanged, std::string(kRowHasChanged)};
    const std::vector<ParsedReply>& cells = own[0].elements;
    for (size_t i = 0; i + 1 < cells.size(); i += 2) {
      result.changed.push_back({std::string(cells[i].text)});
      if (cells[i + 1].is(Reply::kBulk)) result.changed.back().value = cells[i + 1].text;
    }
  }
  return rest.empty() ? failed : broken(kUnexpected);
}

MaybeStoreFailure StoreLink::fence(Bytes name, Bytes owner) {
  fenced_on_ = 0;
  if (knows_claims()) {
    add({"FENCE", name, owner});
  } else {
    add({"FENCE", name});
  }
  MaybeStoreFailure failed = exchange();
  redis_.note_fence(failed);
  if (is_unknown_command(failed)) return ping();
  if (failed) failed->kind = Failure::kUnavailable;
  if (!failed) fenced_on_ = connection_.number();
  return failed;
}

MaybeStoreFailure StoreLink::claim(Bytes name, Bytes owner, Claim* claim) {
  ASSERT(knows_claims());
  fenced_on_ = 0;
  add({"CLAIM", name, owner});
  MaybeStoreFailure failed = exchange();
  if (failed && !failed->ends_session()) failed->kind = Failure::kUnavailable;
  if (failed) return failed;
  fenced_on_ = connection_.number();
  const Bytes answer = replies_[0].text;
  *claim = answer == "KEPT" ? Claim::kKept : answer == "USED" ? Claim::kUsed : Claim::kFree;
  return std::nullopt;
}

// Lets this second connection share the writer lock, while the first one runs a slow write. The
// timeout is short, because a connection pooler may keep JOIN waiting, and this thread cannot read
// the slow write's reply meanwhile.
MaybeStoreFailure StoreLink::join(Bytes name, Bytes owner) {
  constexpr int64_t kJoinMs = 2000;
  fenced_on_ = 0;
  add({"JOIN", name, owner});
  ask(kJoinMs, true);
  MaybeStoreFailure failed = connection_.await_replies();
  if (!failed) failed = first_error(replies_);
  if (!failed) fenced_on_ = connection_.number();
  return failed;
}

MaybeStoreFailure StoreLink::columns(std::optional<std::vector<std::string>>* names) {
  add({"COLUMNS"});
  MaybeStoreFailure failed = exchange();
  if (failed) return is_unknown_command(failed) ? MaybeStoreFailure() : failed;
  if (!has_only_texts(replies_[0])) return broken(kUnexpected);
  *names = texts_of(replies_[0]);
  return std::nullopt;
}

MaybeStoreFailure StoreLink::types(bool is_cached, std::string* encoded) {
  is_cached ? add({"TYPES", "CACHED"}) : add({"TYPES"});
  if (MaybeStoreFailure failed = exchange()) return failed;
  if (!replies_[0].is(Reply::kBulk)) return broken(kUnexpected);
  *encoded = replies_[0].text;
  return std::nullopt;
}

MaybeStoreFailure StoreLink::catalog(TableCatalog* catalog) {
  ASSERT(knows_claims());
  add({"CATALOG"});
  if (MaybeStoreFailure failed = exchange()) return failed;
  const std::span<const ParsedReply> parts = replies_[0].elements;
  if (parts.size() != 8 || !std::ranges::all_of(std::array{2, 3, 4, 6, 7},
                                                [&](int i) { return has_only_texts(parts[i]); }))
    return broken(kUnexpected);
  *catalog = {std::string(parts[0].text), parts[1].integer != 0,
              texts_of(parts[2]),         texts_of(parts[3]),
              texts_of(parts[4]),         parts[5].integer != 0,
              texts_of(parts[6]),         columns_in(texts_of(parts[7]))};
  return std::nullopt;
}

MaybeStoreFailure StoreLink::inspect_writers(std::string* flaw) {
  add({"WRITERS"});
  if (MaybeStoreFailure failed = exchange()) return failed;
  *flaw = replies_[0].is(Reply::kBulk) ? printable(replies_[0].text) : "";
  return std::nullopt;
}

MaybeStoreFailure StoreLink::adopt(Bytes name, Bytes owner, Bytes new_id,
                                   std::array<std::string, kWriterSessions>* ids,
                                   std::string* flaw) {
  add({"ADOPT", name, owner, new_id});
  if (MaybeStoreFailure failed = exchange()) return failed;
  const ParsedReply& reply = replies_[0];
  *flaw = reply.is(Reply::kBulk) ? printable(reply.text) : "";
  if (!flaw->empty()) return std::nullopt;
  if (!has_only_texts(reply) || reply.elements.size() != ids->size()) return broken(kUnexpected);
  std::ranges::move(texts_of(reply), ids->begin());
  return std::nullopt;
}

MaybeStoreFailure StoreLink::scan(std::string* cursor, size_t count, std::vector<std::string>* keys,
                                  KeylessRows* keyless) {
  const bool asks_keyless = keyless != nullptr && source_.is_sql();
  const std::string count_text = std::to_string(count);
  const Bytes argv[] = {"SCAN", *cursor, "COUNT", count_text, "LEFTOUT"};
  add(std::span(argv).first(asks_keyless ? 5 : 4));
  if (MaybeStoreFailure failed = exchange()) return failed;
  const std::vector<ParsedReply>& page = replies_[0].elements;
  if (page.size() < 2 || !page[0].is(Reply::kBulk) || !has_only_texts(page[1]))
    return broken(kUnexpected);
  *cursor = page[0].text;
  *keys = texts_of(page[1], stripped_);
  if (!asks_keyless || page.size() < 3 || page[2].elements.size() != 2) return std::nullopt;
  if (keyless->count == 0) keyless->example = page[2].elements[1].text;
  keyless->count += parse_uint(page[2].elements[0].text).value_or(0);
  return std::nullopt;
}

MaybeStoreFailure StoreLink::ask_pair(Bytes request, std::vector<std::string>* texts) {
  add({request});
  if (MaybeStoreFailure failed = exchange()) return failed;
  if (!has_only_texts(replies_[0]) || replies_[0].elements.size() != 2) return broken(kUnexpected);
  *texts = texts_of(replies_[0]);
  return std::nullopt;
}

MaybeStoreFailure StoreLink::clock(DatabaseClock* clock) {
  std::vector<std::string> texts;
  if (MaybeStoreFailure failed = ask_pair("CLOCK", &texts)) return failed;
  const std::optional<int64_t> unix_ms = parse_int(texts[1]);
  if (!unix_ms || *unix_ms < 0) return broken(kUnexpected);
  *clock = {std::move(texts[0]), *unix_ms};
  return std::nullopt;
}

MaybeStoreFailure StoreLink::method(MirrorMethod* method, std::string* cause) {
  std::vector<std::string> texts = {"follow", ""};
  if (program_.is_child()) {
    if (MaybeStoreFailure failed = ask_pair("METHOD", &texts)) return failed;
  }
  const auto found = std::ranges::find(kMirrorMethodNames, texts[0]);
  if (texts[0].empty() || found == kMirrorMethodNames.end()) return broken(kUnexpected);
  *method = static_cast<MirrorMethod>(found - kMirrorMethodNames.begin());
  *cause = printable(texts[1], texts[1].size());
  return std::nullopt;
}

// ---- the connection

MaybeStoreFailure StoreLink::exchange() {
  const MaybeStoreFailure failed = talk();
  return failed ? failed : first_error(replies_);
}

MaybeStoreFailure StoreLink::talk() {
  ask(usual_timeout_ms(), true);
  MaybeStoreFailure failed = connection_.await_replies();
  if (!failed) program_.note_answer();
  return failed;
}

int64_t StoreLink::usual_timeout_ms() const {
  return std::max(kDriverLeastMs, store_.tuning.timeout_ms.load());
}

// Sends the commands that were added. If the link has lost the connection that held its writer
// lock, the request fails instead of reconnecting, because a new connection would lack the lock.
void StoreLink::ask(int64_t timeout_ms, bool selects_map) {
  MaybeStoreFailure failed = connection_.prepare(program_, timeout_ms, fenced_on_);
  if (!failed && selects_map) failed = select_map();
  connection_.send(std::move(failed));
}

MaybeStoreFailure StoreLink::select_map() {
  if (connection_.map_id == map_id_) return std::nullopt;
  const std::string id = std::to_string(map_id_);
  std::vector<std::string> words;
  if (defined_on_ != connection_.number()) words = program_.words_of_map();
  std::vector<Bytes> argv = {"USE", id};
  argv.insert(argv.end(), words.begin(), words.end());
  // If USE fails, the connection has no selected map.
  connection_.map_id = StoreConnection::kUnknownMap;
  if (MaybeStoreFailure failed = connection_.tell(argv)) return failed;
  if (MaybeStoreFailure failed = first_error(replies_)) return failed;
  defined_on_ = connection_.number();
  connection_.map_id = map_id_;
  return std::nullopt;
}

void StoreLink::release() {
  const std::string id = std::to_string(map_id_);
  const Bytes argv[] = {"CLOSE", id};
  if (defined_on_ != 0 && defined_on_ == connection_.number())
    static_cast<void>(connection_.tell(argv));
  if (connection_.map_id == map_id_) connection_.map_id = StoreConnection::kUnknownMap;
}

}  // namespace cobnut::store
