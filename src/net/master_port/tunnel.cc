#include "net/master_port/tunnel.h"

#include <sys/socket.h>

#include <algorithm>

#include "io/lingering.h"

namespace cobnut::master_port {

void Tunnel::connect(int client, int master) {
  const bool has_client = client_.open(client), has_master = master_.open(master);
  if (!has_client || !has_master) close();
}

void Tunnel::refuse(int client, Bytes reply) {
  if (!client_.open(client)) return close();
  client_.send(reply);
  advance();
}

void Tunnel::tick(int64_t now_ms) {
  if (now_ms >= until_ms_ ||
      (client_.has_got_all() && has_lingered_enough(client_.fd(), now_ms - active_ms_)))
    close();
}

// Linux then returns the bytes that the socket has, and after them the end.
void Tunnel::give_up_master() {
  if (master_.is_open()) shutdown(master_.fd(), SHUT_RD);
}

void Tunnel::close() {
  client_.close();
  master_.close();
  closed_(*this);
}

// It runs after each event of either side.
void Tunnel::advance() {
  active_ms_ = loop_.now_ms();
  client_.advance();
  master_.advance();
  if (master_.has_ended()) {
    master_.close();
    until_ms_ = std::min(until_ms_, active_ms_ + kLingerMostMs);
  }
  client_.advance();
  if (client_.has_got_all() && client_.has_ended()) close();
}

// ---- one side

bool Tunnel::Side::open(int fd) { return is_open_ = stream_.open(tunnel_.loop_, fd); }

void Tunnel::Side::close() {
  if (std::exchange(is_open_, false)) stream_.close();
  unsent_ = std::string();
}

void Tunnel::Side::send(Bytes bytes) {
  if (!is_open_ || is_broken_ || bytes.empty()) return;
  if (unsent_.empty()) {
    const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
    int error = 0;
    const int64_t written = stream_.try_write({&piece, 1}, &error);
    is_broken_ = written < 0;
    if (is_broken_) return;
    bytes.remove_prefix(static_cast<size_t>(written));
    if (!bytes.empty()) stream_.await_writable();
  }
  unsent_.append(bytes);
}

void Tunnel::Side::advance() {
  if (!is_open_) return;
  if (input_ == Input::kFailed) read_after_failure();
  if (input_ == Input::kPolled) stream_.pause_reading(!other_.unsent_.empty());
  if (other_.has_ended() && unsent_.empty() && !std::exchange(is_shut_down_, true))
    stream_.end_writing();
}

// A reset leaves the bytes that came before it in the socket. They may be the last replies.
void Tunnel::Side::read_after_failure() {
  stream_.pause_reading(true);
  while (input_ == Input::kFailed && other_.unsent_.empty()) {
    const Room room = on_room();
    const int64_t bytes = stream_.try_read(room);
    if (bytes > 0) {
      other_.send({room.data, static_cast<size_t>(bytes)});
    } else {
      input_ = Input::kEnded;
    }
  }
}

void Tunnel::Side::on_read(size_t bytes) {
  other_.send({tunnel_.scratch_.data(), bytes});
  tunnel_.advance();
}

void Tunnel::Side::on_end(int error) {
  input_ = error == 0 ? Input::kEnded : Input::kFailed;
  tunnel_.advance();
}

void Tunnel::Side::on_writable() {
  send(std::exchange(unsent_, {}));
  tunnel_.advance();
}

}  // namespace cobnut::master_port
