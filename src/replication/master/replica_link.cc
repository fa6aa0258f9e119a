#include "replication/master/replica_link.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"
#include "command_api/table.h"
#include "io/sockets.h"

namespace cobnut::replication {
namespace {

constexpr size_t kEofMarkBytes = 40;
constexpr size_t kSnapshotPiece = 256 << 10;  // bytes, read at once
constexpr uint64_t kWrittenAtOnce = 4 << 20;  // bytes. Then it is another replica's turn
constexpr size_t kPiecesMax = 8;

}  // namespace

ReplicaLink::ReplicaLink(Owner& owner, ReplicaPeer peer, bool by_sync)
    : owner_(owner), peer_(std::move(peer)), by_sync_(by_sync) {}

bool ReplicaLink::open(Loop& loop, const ConnectedSocket& connected) {
  loop_ = &loop;
  heard_ms_ = wrote_ms_ = loop.now_ms();
  const std::string socket = peer_of(connected.fd, false).address;
  address_ = peer_.address.empty() ? socket.substr(0, socket.rfind(':')) : peer_.address;
  std::erase_if(address_, [](char c) { return c == '[' || c == ']'; });
  name_ = peer_.port == 0 ? socket : formatted("{}:{}", address_, peer_.port);
  return stream_.open(loop, connected);
}

// -- the answer

void ReplicaLink::refuse(const std::string& why) {
  text_ += "-ERR " + why + "\r\n";
  send();
  close(why);
}

void ReplicaLink::go_on(const std::string& id, Backlog& backlog, uint64_t offset) {
  ASSERT(state_ == State::kWaits && !reader_);
  reader_.emplace(backlog, offset);
  text_ += peer_.knows_continue ? "+CONTINUE " + id + peer_.end_of_psync_reply() : "+CONTINUE\r\n";
  state_ = State::kOnline;
  send();
}

void ReplicaLink::begin(const std::string& id, Backlog& backlog, uint64_t offset,
                        std::shared_ptr<const SyncSnapshot> snapshot) {
  ASSERT(state_ == State::kWaits && !reader_);
  reader_.emplace(backlog, offset);
  snapshot_ = std::move(snapshot);
  if (!by_sync_) text_ += formatted("+FULLRESYNC {} {}{}", id, offset, peer_.end_of_psync_reply());
  // A header that is empty here is known only when the file is whole.
  if (!by_sync_ && peer_.knows_eof && !peer_.header().empty()) mark_ = random_hex(kEofMarkBytes);
  send();
}

// -- what goes out

// Called when text_ is out: the next part of the snapshot, if there is one.
void ReplicaLink::fill() {
  text_.clear();
  text_at_ = 0;
  if (snapshot_ == nullptr) return;
  const SyncSnapshot::State state = snapshot_->state();  // before its length is asked for
  if (state == SyncSnapshot::State::kFailed)
    return close("the snapshot failed: " + snapshot_->problem());
  const uint64_t bytes = snapshot_->bytes();
  if (state_ == State::kWaits) {
    if (bytes == 0 || (mark_.empty() && state != SyncSnapshot::State::kWhole)) return;
    text_ = mark_.empty() ? formatted("${}\r\n", bytes) : "$EOF:" + mark_ + "\r\n";
    state_ = State::kReceives;
  } else if (snapshot_at_ < bytes) {
    text_.resize(std::min<uint64_t>(bytes - snapshot_at_, kSnapshotPiece));
    Result<size_t> got = snapshot_->read(snapshot_at_, text_.data(), text_.size());
    if (!got.ok()) return close(got.error());
    text_.resize(*got);
    snapshot_at_ += *got;
  } else if (state == SyncSnapshot::State::kWhole) {
    end_snapshot();
  }
}

void ReplicaLink::end_snapshot() {
  log::info("replication", "Synchronization with replica {} succeeded", name_);
  text_ = mark_;
  text_.shrink_to_fit();
  state_ = mark_.empty() ? State::kOnline : State::kConfirms;
  if (peer_.wants_data_only) state_ = State::kDone;
  snapshot_.reset();
  heard_ms_ = loop_->now_ms();  // it could not tell anything until now
}

void ReplicaLink::send() {
  for (uint64_t most = wrote_ + kWrittenAtOnce; wrote_ < most;) {
    if (stream_.closing() || stream_.awaits_writable() || !write_some()) return;
  }
  stream_.await_writable();
}

// False: there is nothing to write, or the socket takes nothing now.
bool ReplicaLink::write_some() {
  if (text_at_ == text_.size()) fill();
  if (stream_.closing()) return false;
  if (translator_ && text_.empty() && state_ == State::kOnline && !reader_->is_lost())
    translator_->translate(*reader_, text_);
  if (text_.empty() && has_met_loss()) {
    close(rdb::refusal_of(translator_->refused()));
    return false;
  }
  iovec pieces[kPiecesMax];
  size_t count = 0;
  const bool is_text = text_at_ < text_.size();
  if (is_text) {
    pieces[count++] = {text_.data() + text_at_, text_.size() - text_at_};
  } else if (state_ == State::kOnline) {
    if (reader_->is_lost()) {
      close_too_slow();
      return false;
    }
    if (!translator_) count = reader_->next(pieces);
  }
  if (count == 0) return false;
  int error = 0;
  const int64_t wrote = stream_.try_write({pieces, count}, &error);
  if (wrote < 0) {
    close(stream_.reason(error));
    return false;
  }
  if (wrote == 0) {
    stream_.await_writable();
    return false;
  }
  const auto bytes = static_cast<uint64_t>(wrote);
  is_text ? static_cast<void>(text_at_ += bytes) : reader_->advance(bytes);
  wrote_ += bytes;
  owner_.on_sent(bytes);
  wrote_ms_ = loop_->now_ms();
  return true;
}

// A TLS session changes before on_event() is called, so another thread cannot use it.
bool ReplicaLink::is_caught_up() const {
  return state_ == State::kOnline && !stream_.closing() && !stream_.awaits_writable() &&
         !stream_.has_tls() && !translator_ && text_at_ == text_.size() &&
         (reader_->behind() == 0 || pace_.is_gathering());
}

SendPace::Step ReplicaLink::next_step(int64_t now_us) {
  return pace_.next(state_ == State::kOnline && reader_ ? reader_->behind() : 0, now_us);
}

bool ReplicaLink::try_send() {
  DEBUG_ASSERT(state_ == State::kOnline && !translator_);
  if (reader_->is_lost()) return false;
  iovec pieces[kPiecesMax];
  const size_t count = reader_->next(pieces);
  int error = 0;  // send() fails too, and closes the link
  const int64_t wrote = count == 0 ? 0 : stream_.try_write({pieces, count}, &error);
  if (wrote > 0) {
    reader_->advance(static_cast<uint64_t>(wrote));
    owner_.on_sent(static_cast<uint64_t>(wrote));
  }
  return reader_->left() == 0;
}

// -- what comes in

void ReplicaLink::on_read(size_t bytes) {
  owner_.on_event();
  take_input(bytes);
  if (!bad_input_.empty()) close(bad_input_);
}

int ReplicaLink::stop_polling() {
  DEBUG_ASSERT(is_caught_up());
  stream_.pause_reading(true);
  return stream_.fd();
}

void ReplicaLink::resume_polling() {
  bad_input_.empty() ? stream_.pause_reading(false) : close(bad_input_);
}

bool ReplicaLink::try_read() {
  const int64_t bytes = stream_.try_read(on_room());
  if (bytes > 0) take_input(static_cast<size_t>(bytes));
  return bytes >= 0 && bad_input_.empty();
}

// It leaves the loop alone if the replica is online.
void ReplicaLink::take_input(size_t bytes) {
  in_size_ += bytes;
  heard_ms_ = monotonic_clock_ms();
  size_t at = 0;
  while (at < in_size_ && bad_input_.empty() && !stream_.closing()) {
    const auto outcome = parser_.next({in_ + at, in_size_ - at}, {}, arena_);
    if (outcome == RequestParser::Outcome::kError) bad_input_ = parser_.error();
    if (outcome != RequestParser::Outcome::kRequest) break;
    at += parser_.consumed();
    if (!parser_.argv().empty()) take_request(parser_.argv());
    parser_.reset();
  }
  arena_.reset();
  in_size_ -= at;
  memmove(in_, in_ + at, in_size_);
  if (in_size_ == kRoom && bad_input_.empty()) bad_input_ = "it sent a request that is too long";
}

void ReplicaLink::take_request(std::span<const Bytes> argv) {
  if (!equal_ignore_case(argv[0], "replconf")) return refuse_request(argv);
  if (argv.size() >= 3 && equal_ignore_case(argv[1], "ack")) acknowledge(argv.subspan(1));
}

// A reply would lie in the stream of changes.
void ReplicaLink::refuse_request(std::span<const Bytes> argv) {
  const CommandSpec* const spec = command_table().resolve(argv);
  const std::string name = spec == nullptr ? printable(argv[0], 32) : std::string(spec->name);
  if (spec != nullptr && spec->route != Route::kLoop)
    log::warning("replication",
                 "== CRITICAL == This primary is sending an error to its replica: '-ERR Replica "
                 "can't interact with the keyspace' after processing the command '{}'",
                 name);
  log::warning("replication",
               "Replica generated a reply to command '{}', disconnecting it: replica {}", name,
               name_);
  bad_input_ = "it sent a command";
}

// "ACK offset [FACK offset-on-disk] [WORKS 1]", and perhaps a CopyReport.
void ReplicaLink::acknowledge(std::span<const Bytes> argv) {
  if (state_ < State::kConfirms) return;  // it cannot have the snapshot yet
  report_.token.clear();
  for (size_t i = 0; reader_ && i + 1 < argv.size(); i += 2) {
    const auto is = [name = argv[i]](Bytes other) { return equal_ignore_case(name, other); };
    if (is("node")) report_.node = argv[i + 1];
    if (is("token")) report_.token = argv[i + 1];
    const std::optional<uint64_t> told = parse_uint(argv[i + 1]);
    if (!told) continue;
    const uint64_t offset = std::min(*told, reader_->at());
    if (is("ack")) acknowledged_ = std::max(acknowledged_.value_or(0), offset);
    if (is("fack")) on_disk_ = std::max(on_disk_, offset);
    if (is("works") || (is("kept") && std::cmp_greater(offset, report_.kept)))
      worked_ms_ = heard_ms_;
    if (is("kept")) report_.kept = std::max(report_.kept, static_cast<int64_t>(offset));
  }
  if (state_ == State::kConfirms) {
    state_ = State::kOnline;
    send();
  }
  owner_.on_acknowledged(*this);
}

void ReplicaLink::on_end(int error) {
  owner_.on_event();
  close(error == 0 ? "it has closed the connection" : stream_.reason(error));
}

// -- time

void ReplicaLink::tick(int64_t timeout_ms) {
  if (stream_.closing()) return;
  if (reader_ && reader_->is_lost()) return close_too_slow();
  const int64_t now_ms = loop_->now_ms();
  const bool is_sent_to = state_ == State::kReceives;
  if (is_sent_to && text_at_ < text_.size() && now_ms - wrote_ms_ > timeout_ms)
    return close("Disconnecting timedout replica (full sync): it has stopped reading");
  if (!by_sync_ && state_ >= State::kConfirms && now_ms - heard_ms_ > timeout_ms)
    return close("Disconnecting timedout replica (streaming sync): it was silent");
  if (state_ == State::kWaits && text_at_ == text_.size()) {
    text_ += '\n';
    send();
  }
}

void ReplicaLink::close_too_slow() {
  was_too_slow_ = true;
  close("it is too far behind");
}

void ReplicaLink::close(const std::string& why) {
  if (stream_.closing()) return;
  if (!why.empty()) log::info("replication", "Connection with replica {} lost: {}", name_, why);
  reader_.reset();
  snapshot_.reset();
  stream_.close();
}

}  // namespace cobnut::replication
