#include "store/store_link.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"
#include "resp/request_encoder.h"

namespace cobnut::store {
namespace {

using Reply = StoreReply::Kind;
using Failure = StoreFailure::Kind;

constexpr size_t kAnswerBytesMax = size_t{1} << 30;  // of all replies to one question
constexpr size_t kKeptBytesMax = 4 << 20;            // of a buffer, for the next question
constexpr size_t kCauseShown = 300;                  // bytes
constexpr char kUnexpected[] = "the store has sent an unexpected reply";

// A Redis server may be the store. Its errors about its own state say nothing against a value.
StoreFailure failure_in(Bytes error) {
  constexpr Bytes kAwayCodes[] = {"TRYAGAIN", "LOADING", "BUSY",       "READONLY",    "OOM",
                                  "NOAUTH",   "NOPERM",  "WRONGPASS",  "MISCONF",     "MASTERDOWN",
                                  "MOVED",    "ASK",     "NOREPLICAS", "CLUSTERDOWN", "EXECABORT"};
  const Bytes code = error.substr(0, error.find(' '));
  const bool is_away = std::ranges::count(kAwayCodes, code) > 0;
  if (code == "ERR" || code == "TRYAGAIN")
    error.remove_prefix(std::min(code.size() + 1, error.size()));
  return {code == "FENCED" ? Failure::kFenced
          : is_away        ? Failure::kAway
                           : Failure::kRefused,
          error.empty() ? "the store has named no cause" : printable(error, kCauseShown)};
}

Failed first_error(std::span<const StoreReply> replies) {
  for (const StoreReply& reply : replies) {
    if (reply.is(Reply::kError)) return failure_in(reply.text);
    if (Failed failed = first_error(reply.elements)) return failed;
  }
  return std::nullopt;
}

bool has_only_texts(const StoreReply& reply) {
  return reply.is(Reply::kArray) && std::ranges::all_of(reply.elements, [](const StoreReply& each) {
           return each.is(Reply::kText);
         });
}

std::vector<std::string> texts_of(const StoreReply& reply, const std::string& prefix = {}) {
  std::vector<std::string> texts;
  texts.reserve(reply.elements.size());
  for (const StoreReply& element : reply.elements)
    texts.push_back(prefix + std::string(element.text));
  return texts;
}

bool is_unknown_command(const Failed& failed) {
  return failed && failed->kind == Failure::kRefused &&
         failed->cause.starts_with("unknown command");
}

}  // namespace

StoreLink::StoreLink(StoreProgram& program, const StoreSource& source, Bytes map_name,
                     std::function<bool(int64_t)> gives_up)
    : program_(program),
      source_(source),
      stripped_(source.strips_prefix ? prefix_of_map(map_name) : Bytes()),
      gives_up_(std::move(gives_up)) {}

// ---- questions

Failed StoreLink::ping() {
  add({"PING"});
  Failed failed = exchange();
  if (failed && failed->kind == Failure::kRefused) failed->kind = Failure::kAway;
  return failed;
}

Failed StoreLink::load(std::span<const Bytes> keys, std::vector<Row>* rows) {
  const bool has_hashes = source_.has_hashes();
  std::vector<Bytes> mget = {"MGET"};
  for (const Bytes key : keys)
    has_hashes ? add({"HGETALL", row_key(key)}) : mget.push_back(row_key(key));
  if (!has_hashes) add(mget);
  for (const Bytes key : keys) add({"PEXPIRETIME", row_key(key)});
  if (Failed failed = exchange()) return failed;
  const std::span<const StoreReply> values = has_hashes ? replies_ : replies_[0].elements;
  if (!has_hashes && values.size() != keys.size()) return broken(kUnexpected);
  rows->assign(keys.size(), {});
  for (size_t i = 0; i < keys.size(); i++) {
    const StoreReply &value = values[i], &expiry = replies_[replies_.size() - keys.size() + i];
    const bool fits = has_hashes ? has_only_texts(value) && value.elements.size() % 2 == 0
                                 : value.is(Reply::kText) || value.is(Reply::kNull);
    if (!fits || !expiry.is(Reply::kInteger) || expiry.integer < -2) return broken(kUnexpected);
    if (value.is(Reply::kNull) || expiry.integer == -2) continue;
    (*rows)[i] = has_hashes ? Row{Row::Kind::kHash, texts_of(value), expiry.integer}
                            : Row{Row::Kind::kString, {std::string(value.text)}, expiry.integer};
  }
  return std::nullopt;
}

// A write names the expiry of its row, so one that keeps it has to ask first. A row that has
// expired meanwhile is absent. Its key has then expired too, and that time keeps the row from
// coming back.
Failed StoreLink::kept_expiries(std::span<const RowWrite> writes,
                                std::vector<int64_t>* expiries_ms) {
  for (const RowWrite& write : writes) {
    if (write.change->keeps_expiry) add({"PEXPIRETIME", row_key(write.key)});
  }
  if (added_ > 0) {
    if (Failed failed = exchange()) return failed;
  }
  size_t next = 0;
  for (const RowWrite& write : writes) {
    int64_t& expiry_ms = expiries_ms->emplace_back(write.change->row.expiry_ms);
    if (!write.change->keeps_expiry) continue;
    const StoreReply& reply = replies_[next++];
    if (!reply.is(Reply::kInteger) || reply.integer < -2) return broken(kUnexpected);
    if (reply.integer != -2) {
      expiry_ms = reply.integer;
    } else if (expiry_ms > wall_clock_ms()) {
      expiry_ms = kNoExpiry;
    }
  }
  return std::nullopt;
}

void StoreLink::add_write(const RowWrite& write, int64_t expiry_ms) {
  const Bytes key = row_key(write.key);
  const Row& row = write.change->row;
  const std::string expiry = to_text(expiry_ms);
  if (row.kind == Row::Kind::kString) {
    const Bytes words[] = {"SET", key, row.texts[0], "PXAT", expiry};
    return add(std::span(words).first(expiry_ms == kNoExpiry ? 3 : 5));
  }
  if (write.change->kind != RowChange::Kind::kExpire) add({"DEL", key});
  // Redis has no hash without fields, so there the DEL stands alone.
  if (row.kind == Row::Kind::kHash && (!row.texts.empty() || source_.socket_path().empty())) {
    std::vector<Bytes> words = {"HSET", key};
    words.insert(words.end(), row.texts.begin(), row.texts.end());
    add(words);
  }
  if (write.change->kind != RowChange::Kind::kDelete && expiry_ms != kNoExpiry)
    add({"PEXPIREAT", key, expiry});
}

Failed StoreLink::write(std::span<const RowWrite> writes) {
  std::vector<int64_t> expiries_ms;
  if (Failed failed = kept_expiries(writes, &expiries_ms)) return failed;
  add({"MULTI"});
  for (size_t i = 0; i < writes.size(); i++) add_write(writes[i], expiries_ms[i]);
  const size_t commands = added_ - 1;
  add({"EXEC"});
  if (Failed failed = exchange()) return failed;
  const StoreReply& done = replies_.back();
  return done.is(Reply::kArray) && done.elements.size() == commands ? Failed()
                                                                    : broken(kUnexpected);
}

Failed StoreLink::fence(Bytes name) {
  has_fenced_ = false;
  add({"FENCE", name});
  Failed failed = exchange();
  if (is_unknown_command(failed)) return ping();
  if (failed) failed->kind = Failure::kAway;
  has_fenced_ = !failed;
  return failed;
}

Failed StoreLink::columns(std::optional<std::vector<std::string>>* names) {
  add({"COLUMNS"});
  Failed failed = exchange();
  if (failed) return is_unknown_command(failed) ? Failed() : failed;
  if (!has_only_texts(replies_[0])) return broken(kUnexpected);
  *names = texts_of(replies_[0]);
  return std::nullopt;
}

Failed StoreLink::scan(std::string* cursor, std::vector<std::string>* keys) {
  add({"SCAN", *cursor, "COUNT", "100"});
  if (Failed failed = exchange()) return failed;
  const std::vector<StoreReply>& page = replies_[0].elements;
  if (page.size() != 2 || !page[0].is(Reply::kText) || !has_only_texts(page[1]))
    return broken(kUnexpected);
  *cursor = page[0].text;
  *keys = texts_of(page[1], stripped_);
  return std::nullopt;
}

// ---- the connection

void StoreLink::add(std::span<const Bytes> words) {
  append_request(out_, words);
  added_++;
}

Failed StoreLink::broken(std::string cause) {
  close();
  return StoreFailure{Failure::kAway, std::move(cause)};
}

void StoreLink::close() {
  has_fenced_ = false;
  if (socket_ >= 0) ::close(std::exchange(socket_, -1));
}

// cobnut-store reads the password file itself. Another program gets AUTH.
Failed StoreLink::open() {
  Result<int> connected = program_.connect();
  if (!connected.ok()) return broken(connected.error());
  socket_ = *connected;
  if (source_.socket_path().empty() || source_.password_file.empty()) return std::nullopt;
  std::string password;
  if (std::ifstream file(source_.password_file); !std::getline(file, password))
    return broken("cannot read a password from " + source_.password_file);
  if (password.ends_with('\r')) password.pop_back();
  const Bytes words[] = {"AUTH", password};
  if (Failed failed = transfer(encode_request(words), 1)) return failed;
  return replies_[0].is(Reply::kError) ? broken("the store has refused the password") : Failed();
}

Failed StoreLink::exchange() {
  const std::string requests = std::exchange(out_, {});
  const size_t replies = std::exchange(added_, 0);
  // A store may have closed an idle connection, or have been restarted.
  pollfd idle{.fd = socket_, .events = POLLIN};
  if (socket_ >= 0 && poll(&idle, 1, 0) != 0) {
    if (has_fenced_) return broken("the store has closed the connection");
    close();
  }
  if (socket_ < 0) {
    if (Failed failed = open()) return failed;
  }
  if (Failed failed = transfer(requests, replies)) return failed;
  program_.note_answer();
  return first_error(replies_);
}

// It reads while it sends, since a store may answer before it has read all.
Failed StoreLink::transfer(Bytes requests, size_t replies) {
  constexpr int kPollMs = 50;
  constexpr size_t kReadBytes = 64 << 10;
  if (in_.capacity() > kKeptBytesMax) std::string().swap(in_);
  in_.clear();
  size_t whole = 0, parsed = 0;  // the replies that have come, and their bytes
  for (int64_t heard_ms = monotonic_clock_ms(); whole < replies;) {
    const ssize_t sent =
        requests.empty() ? 0 : send(socket_, requests.data(), requests.size(), MSG_NOSIGNAL);
    if (sent > 0) requests.remove_prefix(static_cast<size_t>(sent));
    pollfd wanted{.fd = socket_,
                  .events = static_cast<int16_t>(POLLIN | (requests.empty() ? 0 : POLLOUT))};
    poll(&wanted, 1, kPollMs);
    char piece[kReadBytes];
    const ssize_t got = recv(socket_, piece, sizeof piece, 0);
    if (got == 0 || (got < 0 && errno != EAGAIN))
      return broken("the store has closed the connection");
    if (got > 0 || sent > 0) heard_ms = monotonic_clock_ms();
    if (gives_up_(monotonic_clock_ms() - heard_ms)) return broken("the store does not answer");
    if (got < 0) continue;
    in_.append(piece, static_cast<size_t>(got));
    Bytes rest = Bytes(in_).substr(parsed);
    StoreReply reply;
    Parsed outcome = Parsed::kDone;
    while (whole < replies && (outcome = parse_reply(&rest, &reply)) == Parsed::kDone) whole++;
    parsed = in_.size() - rest.size();
    if (outcome == Parsed::kMalformed || in_.size() > kAnswerBytesMax) return broken(kUnexpected);
  }
  if (parsed != in_.size() || !requests.empty()) return broken(kUnexpected);
  replies_.resize(replies);  // only now, since their views must outlast the growth of in_
  Bytes all = in_;
  for (StoreReply& reply : replies_) parse_reply(&all, &reply);
  return std::nullopt;
}

}  // namespace cobnut::store
