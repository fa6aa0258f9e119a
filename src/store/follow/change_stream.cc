#include "store/follow/change_stream.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "resp/request_encoder.h"
#include "store/store_failure.h"

namespace cobnut::store {
namespace {

constexpr Bytes kAskCounts[] = {"INFO", "commandstats"};

uint64_t calls_in(Bytes info, const std::string& command) {
  const std::string head = "cmdstat_" + command + ":calls=";
  const size_t at = info.find(head);
  if (at == Bytes::npos) return 0;
  info.remove_prefix(at + head.size());
  return parse_uint(info.substr(0, info.find(','))).value_or(0);
}

}  // namespace

Status ChangeStream::open(int64_t timeout_ms) {
  ASSERT(!is_open());
  Result<std::string> login = program_.login();
  Result<Descriptor> connected = login.ok() ? program_.connect() : Error{login.error()};
  RETURN_IF_ERROR(connected);
  socket_ = std::move(*connected);
  timeout_ms = std::max(timeout_ms, kDriverLeastMs);
  begins_by_ms_ = monotonic_clock_ms() + 2 * timeout_ms;
  std::string requests = std::move(*login);
  awaits_login_ = !requests.empty();
  greetings_ = awaits_login_ ? 1 : 0;
  const auto add = [&](std::initializer_list<Bytes> argv) {
    append_request(requests, std::span(argv.begin(), argv.size()));
    greetings_++;
  };
  if (program_.is_child()) add({"TIMEOUT", to_text(timeout_ms)});
  add({"HELLO", "3"});
  add({"CLIENT", "TRACKING", "ON", "BCAST"});
  return send_all(requests);
}

void ChangeStream::close() {
  socket_.reset();
  awaits_pong_ = awaits_counts_ = false;
  counts_.reset();
  reader_ = {};
  unread_.clear();
}

Status ChangeStream::ping() {
  ASSERT(has_begun() && !awaits_pong());
  awaits_pong_ = true;
  const Bytes argv[] = {"PING"};
  awaits_counts_ = counts_.has_value();
  return send_all((awaits_counts_ ? encode_request(kAskCounts) : "") + encode_request(argv));
}

// One send() is enough. All earlier requests have been answered, so the socket's buffer has room.
Status ChangeStream::send_all(Bytes requests) {
  const ssize_t sent = send(socket_.get(), requests.data(), requests.size(), MSG_NOSIGNAL);
  return sent == std::ssize(requests) ? Status(Ok{}) : Error{kStoreHasClosed};
}

Status ChangeStream::read(const std::function<void(Bytes key)>& changed, Events* events) {
  using enum StreamItem::Kind;
  char piece[kReadBytes];
  const ssize_t got = recv(socket_.get(), piece, sizeof piece, 0);
  if (got == 0 || (got < 0 && errno != EAGAIN)) return Error{kStoreHasClosed};
  if (got > 0) unread_.append(piece, static_cast<size_t>(got));
  Bytes rest = unread_;
  for (StreamItem item = reader_.next(&rest); item.kind != kIncomplete;
       item = reader_.next(&rest)) {
    if (item.kind == kKey) {
      changed(item.text);
    } else if (item.kind == kAllKeys) {
      events->has_all_keys = true;
    } else if (Status taken = take_reply(item, events); !taken.ok()) {
      return taken;
    }
  }
  unread_.erase(0, unread_.size() - rest.size());
  if (!has_begun() && monotonic_clock_ms() > begins_by_ms_) return Error{kStoreIsSilent};
  return Ok{};
}

Status ChangeStream::take_reply(const StreamItem& reply, Events* events) {
  if (reply.kind == StreamItem::Kind::kMalformed) return Error{kUnexpected};
  const bool is_of_login =
      std::exchange(awaits_login_, false);  // The error of AUTH may repeat the password.
  const bool has_counts = std::exchange(awaits_counts_, false);
  if (reply.kind == StreamItem::Kind::kError && !(has_counts && is_unavailable_command(reply.text)))
    return Error{is_of_login ? kPasswordRefused : failure_in(reply.text).cause};
  if (greetings_ > 1) {
    greetings_--;
    return Ok{};
  }
  if (has_counts || (greetings_ == 1 && reply.text == "OK")) {
    if (has_counts) take_counts(reply.text, events);
    // If the store is Redis, the handshake also reads its count of SWAPDB calls, as a baseline for
    // detecting later ones. Earlier calls are harmless, as a new stream invalidates all keys.
    awaits_counts_ = !has_counts && reader_.is_of_redis();
    if (awaits_counts_) return send_all(encode_request(kAskCounts));
    events->has_begun |= std::exchange(greetings_, 0) == 1;
  } else if (awaits_pong_ && reply.text == "PONG") {
    awaits_pong_ = false;
    events->has_pong = true;
    program_.note_answer();
  } else {
    return Error{kUnexpected};
  }
  return Ok{};
}

// Invalidates all keys if INFO commandstats shows a new SWAPDB call. CONFIG RESETSTAT could hide
// such a call, so all keys are invalidated after that command too. Each of our polls calls INFO, so
// the statistics must have been reset if the count of INFO calls has not grown.
void ChangeStream::take_counts(Bytes info, Events* events) {
  const std::optional<CommandCounts> before = std::exchange(counts_, std::nullopt);
  if (info.find("cmdstat_") != Bytes::npos)
    counts_ = {calls_in(info, "swapdb"), calls_in(info, "info")};
  events->has_all_keys |=
      before && (!counts_ || counts_->swaps != before->swaps || counts_->infos <= before->infos);
}

StoreCheck check_stream(const MapDefinition& map) {
  constexpr int kPollMs = 100;
  StoreProgram program(map.store, map.name);
  ChangeStream stream(program);
  ChangeStream::Events events;
  Status status = stream.open(map.store_tuning.timeout_ms);
  while (status.ok() && !events.has_begun) {
    pollfd wanted{.fd = stream.socket(), .events = POLLIN};
    poll(&wanted, 1, kPollMs);
    status = stream.read([](Bytes) {}, &events);
  }
  if (events.has_begun) return {StoreCheck::Outcome::kGood};
  return {StoreCheck::Outcome::kWrong, "it does not report its changes: " + status.error()};
}

}  // namespace cobnut::store
