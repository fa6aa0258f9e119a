#include "sentinel/connection.h"

#include <sys/uio.h>

namespace cobnut::sentinel {

Stream::Owner::Room Connection::on_room() {
  const std::span<char> buffer = home_.read_buffer();
  return {buffer.data(), buffer.size()};
}

// A client gets one read in each turn, so that a long pipeline delays nobody else. A plain stream
// stops by itself after a short read.
void Connection::on_read(size_t bytes) {
  session_.receive({home_.read_buffer().data(), bytes});
  if (bytes == home_.read_buffer().size() || stream_.has_tls()) stream_.pause_reading(true);
  home_.on_input(id_);
}

// A client that has closed only its own side still gets its replies.
void Connection::on_end(int error) { error == 0 ? home_.on_input(id_) : close(); }

void Connection::serve() {
  if (is_closed()) return;
  do {
    session_.run(home_.scratch());
  } while (send());
  if (is_closed()) return;
  const bool has_ended = session_.is_closing() || (stream_.ended() && session_.wants_input());
  if (has_ended && session_.output().empty()) return close();
  stream_.pause_reading(!session_.wants_input());
}

// Returns whether some bytes were sent.
bool Connection::send() {
  const Bytes output = session_.output();
  if (output.empty() || stream_.awaits_writable()) return false;
  const iovec piece{const_cast<char*>(output.data()), output.size()};
  int error = 0;
  const int64_t sent = stream_.try_write({&piece, 1}, &error);
  if (sent < 0) close();
  if (sent == 0) stream_.await_writable();
  if (sent > 0) session_.consume(static_cast<size_t>(sent));
  return sent > 0;
}

}  // namespace cobnut::sentinel
