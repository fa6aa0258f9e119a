#include "store/store_link.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "base/store_protocol.h"
#include "resp/request_encoder.h"
#include "types/json/pack.h"

namespace cobnut::store {
namespace {

using Reply = ParsedReply::Kind;
using Failure = StoreFailure::Kind;

// Limit on the total size of all replies to one query.
constexpr size_t kAnswerBytesMax = size_t{1} << 30;
// A buffer up to this size is kept for the next query.
constexpr size_t kKeptBytesMax = 4 << 20;
constexpr int64_t kSilenceLeastMs = 15'000;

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

StoreLink::StoreLink(StoreProgram& program, const Store& store, const std::atomic<bool>& stops)
    : program_(program),
      store_(store),
      source_(store.source),
      stripped_(source_.strips_prefix ? prefix_of_map(store.name) : Bytes()),
      stops_(stops) {}

// ---- queries

MaybeStoreFailure StoreLink::ping() {
  add({"PING"});
  MaybeStoreFailure failed = exchange();
  if (failed && !failed->ends_session()) failed->kind = Failure::kUnavailable;
  return failed;
}

MaybeStoreFailure StoreLink::load(std::span<const Bytes> keys, std::vector<LoadResult>* results) {
  const bool has_hashes = store_.has_hashes;
  std::vector<Bytes> mget = {"MGET"};
  for (const Bytes key : keys)
    has_hashes ? add({"HGETALL", row_key(key)}) : mget.push_back(row_key(key));
  if (!has_hashes) add(mget);
  for (const Bytes key : keys) add({"PEXPIRETIME", row_key(key)});
  if (MaybeStoreFailure failed = source_.kind == "http" ? talk() : exchange()) return failed;
  if (replies_[0].is(Reply::kError)) return failure_in(replies_[0].text);
  const std::span<const ParsedReply> values = has_hashes ? replies_ : replies_[0].elements;
  if (!has_hashes && values.size() != keys.size()) return broken(kUnexpected);
  results->assign(keys.size(), {});
  for (size_t i = 0; i < keys.size(); i++) {
    const ParsedReply &value = values[i], &expiry = replies_[replies_.size() - keys.size() + i];
    if (value.is(Reply::kError) || expiry.is(Reply::kError)) {
      (*results)[i].failed = failure_in(value.is(Reply::kError) ? value.text : expiry.text);
      continue;
    }
    const bool fits = has_hashes ? has_only_texts(value) && value.elements.size() % 2 == 0
                                 : value.is(Reply::kBulk) || value.is(Reply::kNull);
    if (!fits || !expiry.is(Reply::kInteger) || expiry.integer < -2) return broken(kUnexpected);
    if (value.is(Reply::kNull) || expiry.integer == -2) continue;
    if (store_.type == Type::kJson) (*results)[i].failed = refusal_of_document(value.text);
    if ((*results)[i].failed) continue;
    (*results)[i].row =
        has_hashes ? StoreRow{StoreRow::Kind::kHash, texts_of(value), expiry.integer}
                   : StoreRow{StoreRow::Kind::kString, {std::string(value.text)}, expiry.integer};
  }
  return std::nullopt;
}

// The expiry that each write names; nothing: it leaves that of the row alone. Only PUT can do so.
// For other stores, a write that keeps the expiry has to ask first.
//
// A row that has expired meanwhile is absent. Its key has then expired too, and that time keeps the
// row from coming back.
MaybeStoreFailure StoreLink::expiries_of(std::span<const RowWrite> writes,
                                         std::vector<std::optional<int64_t>>* expiries_ms) {
  const int64_t now_ms = wall_clock_ms();
  const auto asks = [&](const RowChange& change) {
    const bool has_expired = change.row.expiry_ms != kNoExpiry && change.row.expiry_ms <= now_ms;
    return change.keeps_expiry && (has_expired || !sends_parts(change));
  };
  for (const RowWrite& write : writes) {
    if (asks(*write.change)) add({"PEXPIRETIME", row_key(write.key)});
  }
  if (added_ > 0) {
    if (MaybeStoreFailure failed = exchange()) return failed;
  }
  size_t next = 0;
  for (const RowWrite& write : writes) {
    const RowChange& change = *write.change;
    std::optional<int64_t>& expiry_ms = expiries_ms->emplace_back(change.row.expiry_ms);
    if (sends_parts(change) && !(store_.has_expiry && change.changes_expiry())) expiry_ms.reset();
    if (!asks(change)) continue;
    const ParsedReply& reply = replies_[next++];
    if (!reply.is(Reply::kInteger) || reply.integer < -2) return broken(kUnexpected);
    if (reply.integer == -2) {
      expiry_ms = change.row.expiry_ms <= wall_clock_ms() ? change.row.expiry_ms : kNoExpiry;
    } else if (!sends_parts(change)) {
      expiry_ms = reply.integer;
    }
  }
  return std::nullopt;
}

// O8. Own SQL, own programs and the hashes of version 0.1.0 get the whole row.
bool StoreLink::sends_parts(const RowChange& change) const {
  return store_.takes_parts && change.kind == RowChange::Kind::kPut &&
         (change.scope != RowChange::Scope::kWhole || change.row.kind == StoreRow::Kind::kString);
}

void StoreLink::add_parts(const RowWrite& write, std::optional<int64_t> expiry_ms) {
  const RowChange& change = *write.change;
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
  // O16. A write that sets no value inserts nothing anyway.
  if (change.needs_row() && argv.size() > head) argv[2] = "UPDATE";
  argv.insert(argv.end(), removed.begin(), removed.end());
  add(argv);
}

void StoreLink::add_whole(const RowWrite& write, int64_t expiry_ms) {
  const Bytes key = row_key(write.key);
  const StoreRow& row = write.change->row;
  const std::string expiry = to_text(expiry_ms);
  if (row.kind == StoreRow::Kind::kString) {
    const Bytes argv[] = {"SET", key, row.texts[0], "PXAT", expiry};
    return add(std::span(argv).first(expiry_ms == kNoExpiry ? 3 : 5));
  }
  if (write.change->kind != RowChange::Kind::kExpire) add({"DEL", key});
  // Redis has no hash without fields, so there the DEL stands alone.
  if (row.kind == StoreRow::Kind::kHash && (!row.texts.empty() || source_.socket_path().empty())) {
    std::vector<Bytes> argv = {"HSET", key};
    argv.insert(argv.end(), row.texts.begin(), row.texts.end());
    add(argv);
  }
  if (write.change->kind != RowChange::Kind::kDelete && expiry_ms != kNoExpiry)
    add({"PEXPIREAT", key, expiry});
}

void StoreLink::begin_write(std::span<const RowWrite> writes, const WriteLimits& limits) {
  std::vector<std::optional<int64_t>> expiries_ms;
  if (MaybeStoreFailure failed = expiries_of(writes, &expiries_ms)) {
    transfer_ = {.failed = std::move(failed)};
    return;
  }
  source_.is_sql() ? add({"MULTI", to_text(limits.lock_wait_ms), to_text(limits.statement_ms)})
                   : add({"MULTI"});
  sent_writes_.clear();
  for (size_t i = 0; i < writes.size(); i++) {
    const bool has_parts = sends_parts(*writes[i].change);
    has_parts ? add_parts(writes[i], expiries_ms[i])
              : add_whole(writes[i], expiries_ms[i].value_or(kNoExpiry));
    sent_writes_.push_back({added_ - 1, has_parts});
  }
  add({"EXEC"});
  ask(std::max(usual_timeout_ms(), limits.timeout_ms));
}

MaybeStoreFailure StoreLink::end_write(std::vector<RowWriteResult>* results) {
  if (MaybeStoreFailure failed = end_transfer()) return failed;
  program_.note_answer();
  if (MaybeStoreFailure failed =
          source_.kind == "http" ? MaybeStoreFailure() : first_error(replies_))
    return failed;
  const ParsedReply& done = replies_.back();
  if (done.is(Reply::kError)) return failure_in(done.text);
  if (!done.is(Reply::kArray) || done.elements.size() != sent_writes_.back().end)
    return broken(kUnexpected);
  size_t begin = 0;
  for (const SentWrite& write : sent_writes_) {
    const auto own = std::span(done.elements).subspan(begin, write.end - begin);
    results->push_back({first_error(own), write.has_parts && own[0].integer == 2});
    begin = write.end;
  }
  return std::nullopt;
}

MaybeStoreFailure StoreLink::fence(Bytes name, Bytes owner) {
  has_fenced_ = false;
  knows_claims() ? add({"FENCE", name, owner}) : add({"FENCE", name});
  MaybeStoreFailure failed = exchange();
  if (is_unknown_command(failed)) return ping();
  if (failed) failed->kind = Failure::kUnavailable;
  has_fenced_ = !failed;
  return failed;
}

MaybeStoreFailure StoreLink::claim(Bytes name, Bytes owner, Claim* claim) {
  ASSERT(knows_claims());
  has_fenced_ = false;
  add({"CLAIM", name, owner});
  MaybeStoreFailure failed = exchange();
  if (failed && !failed->ends_session()) failed->kind = Failure::kUnavailable;
  if (failed) return failed;
  has_fenced_ = true;
  const Bytes answer = replies_[0].text;
  *claim = answer == "KEPT" ? Claim::kKept : answer == "USED" ? Claim::kUsed : Claim::kFree;
  return std::nullopt;
}

// The first link's answer waits meanwhile, so a full pooler must not take the usual timeout.
MaybeStoreFailure StoreLink::join(Bytes name, Bytes owner) {
  constexpr int64_t kJoinMs = 2000;
  add({"JOIN", name, owner});
  ask(kJoinMs);
  MaybeStoreFailure failed = end_transfer();
  if (!failed) failed = first_error(replies_);
  has_fenced_ = !failed;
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

MaybeStoreFailure StoreLink::catalog(TableCatalog* catalog) {
  ASSERT(knows_claims());
  add({"CATALOG"});
  if (MaybeStoreFailure failed = exchange()) return failed;
  const std::span<const ParsedReply> parts = replies_[0].elements;
  if (parts.size() != 5 || !std::ranges::all_of(parts.subspan(2), has_only_texts))
    return broken(kUnexpected);
  *catalog = {std::string(parts[0].text), parts[1].integer != 0, texts_of(parts[2]),
              texts_of(parts[3]), texts_of(parts[4])};
  return std::nullopt;
}

MaybeStoreFailure StoreLink::scan(std::string* cursor, std::vector<std::string>* keys) {
  add({"SCAN", *cursor, "COUNT", "100"});
  if (MaybeStoreFailure failed = exchange()) return failed;
  const std::vector<ParsedReply>& page = replies_[0].elements;
  if (page.size() != 2 || !page[0].is(Reply::kBulk) || !has_only_texts(page[1]))
    return broken(kUnexpected);
  *cursor = page[0].text;
  *keys = texts_of(page[1], stripped_);
  return std::nullopt;
}

// ---- the connection

void StoreLink::add(std::span<const Bytes> argv) {
  append_request(out_, argv);
  added_++;
}

MaybeStoreFailure StoreLink::broken(std::string cause) {
  close();
  return StoreFailure{Failure::kUnavailable, std::move(cause)};
}

void StoreLink::close() {
  has_fenced_ = false;
  timeout_ms_ = 0;
  if (socket_ >= 0) ::close(std::exchange(socket_, -1));
}

MaybeStoreFailure StoreLink::open() {
  Result<int> connected = program_.connect();
  if (!connected.ok()) return broken(connected.error());
  socket_ = *connected;
  Result<std::string> login = program_.login();
  if (!login.ok()) return broken(login.error());
  if (login->empty()) return std::nullopt;
  if (MaybeStoreFailure failed = transfer(*login, 1)) return failed;
  return replies_[0].is(Reply::kError) ? broken(kPasswordRefused) : MaybeStoreFailure();
}

MaybeStoreFailure StoreLink::exchange() {
  const MaybeStoreFailure failed = talk();
  return failed ? failed : first_error(replies_);
}

MaybeStoreFailure StoreLink::talk() {
  ask(usual_timeout_ms());
  MaybeStoreFailure failed = end_transfer();
  if (!failed) program_.note_answer();
  return failed;
}

int64_t StoreLink::usual_timeout_ms() const {
  return std::max(kDriverLeastMs, store_.timeout_ms.load());
}

void StoreLink::ask(int64_t timeout_ms) {
  MaybeStoreFailure failed = prepare(timeout_ms);
  begin_transfer(std::exchange(out_, {}), std::exchange(added_, 0));
  transfer_.failed = std::move(failed);
}

MaybeStoreFailure StoreLink::prepare(int64_t timeout_ms) {
  // A store may have closed an idle connection, or have been restarted.
  pollfd idle{.fd = socket_, .events = POLLIN};
  if (socket_ >= 0 && poll(&idle, 1, 0) != 0) {
    if (has_fenced_) return broken(kStoreHasClosed);
    close();
  }
  if (socket_ < 0) {
    if (MaybeStoreFailure failed = open()) return failed;
  }
  if (source_.socket_path().empty() && std::exchange(timeout_ms_, timeout_ms) != timeout_ms) {
    const std::string ms = to_text(timeout_ms);
    const Bytes argv[] = {"TIMEOUT", ms};
    if (MaybeStoreFailure failed = transfer(encode_request(argv), 1)) return failed;
  }
  return std::nullopt;
}

MaybeStoreFailure StoreLink::transfer(Bytes requests, size_t replies) {
  begin_transfer(std::string(requests), replies);
  return end_transfer();
}

void StoreLink::begin_transfer(std::string requests, size_t replies) {
  if (in_.capacity() > kKeptBytesMax) std::string().swap(in_);
  in_.clear();
  transfer_ = {
      .requests = std::move(requests), .replies = replies, .heard_ms = monotonic_clock_ms()};
}

bool StoreLink::await_answer(int64_t wait_ms) {
  constexpr int64_t kPollMs = 50;
  const auto has_ended = [this] {
    return transfer_.failed || transfer_.complete_replies == transfer_.replies;
  };
  const int64_t began_ms = monotonic_clock_ms();
  while (!has_ended()) {
    transfer_.failed = transfer_some(static_cast<int>(std::min(wait_ms, kPollMs)));
    if (monotonic_clock_ms() - began_ms >= wait_ms) break;
  }
  return has_ended();
}

// It reads while it sends, since a store may answer before it has read all.
MaybeStoreFailure StoreLink::transfer_some(int wait_ms) {
  constexpr size_t kReadBytes = 64 << 10;
  if (socket_ < 0) return broken(kStoreHasClosed);
  const Bytes unsent = Bytes(transfer_.requests).substr(transfer_.sent);
  const ssize_t sent =
      unsent.empty() ? 0 : send(socket_, unsent.data(), unsent.size(), MSG_NOSIGNAL);
  if (sent > 0) transfer_.sent += static_cast<size_t>(sent);
  const bool has_more = transfer_.sent < transfer_.requests.size();
  pollfd wanted{.fd = socket_, .events = static_cast<int16_t>(POLLIN | (has_more ? POLLOUT : 0))};
  poll(&wanted, 1, wait_ms);
  char piece[kReadBytes];
  const ssize_t got = recv(socket_, piece, sizeof piece, 0);
  if (got == 0 || (got < 0 && errno != EAGAIN)) return broken(kStoreHasClosed);
  if (got > 0 || sent > 0) transfer_.heard_ms = monotonic_clock_ms();
  const int64_t silence_ms =
      std::max({kSilenceLeastMs, 2 * store_.timeout_ms.load(), timeout_ms_ * 3 / 2});
  if (stops_.load() || monotonic_clock_ms() - transfer_.heard_ms > silence_ms)
    return broken(kStoreIsSilent);
  if (got < 0) return std::nullopt;
  in_.append(piece, static_cast<size_t>(got));
  Bytes rest = Bytes(in_).substr(transfer_.parsed_bytes);
  ParseStatus outcome = ParseStatus::kDone;
  while (transfer_.complete_replies < transfer_.replies &&
         (outcome = transfer_.parser.skip_reply(&rest)) == ParseStatus::kDone)
    transfer_.complete_replies++;
  transfer_.parsed_bytes = in_.size() - rest.size();
  if (outcome == ParseStatus::kMalformed || in_.size() > kAnswerBytesMax)
    return broken(kUnexpected);
  return std::nullopt;
}

MaybeStoreFailure StoreLink::end_transfer() {
  await_answer(INT64_MAX);
  const Transfer ended = std::exchange(transfer_, {});
  if (ended.failed) return ended.failed;
  if (ended.parsed_bytes != in_.size() || ended.sent != ended.requests.size())
    return broken(kUnexpected);
  replies_.resize(ended.replies);  // only now, since their views must outlast the growth of in_
  Bytes all = in_;
  for (ParsedReply& reply : replies_) ReplyParser::parse(&all, kReplyLimits, &reply);
  return std::nullopt;
}

}  // namespace cobnut::store
