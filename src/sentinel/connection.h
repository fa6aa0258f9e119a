// The socket of one client of sentinel-port. It moves bytes between a Stream and a Session, and
// reads nothing while the session takes nothing.
//
// Owner: the port's thread. A connection may be destroyed only after Home::on_closed().
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/arena.h"
#include "io/connected_socket.h"
#include "io/loop.h"
#include "io/stream.h"
#include "sentinel/session.h"

namespace cobnut::sentinel {

class Connection final : private Stream::Owner {
 public:
  class Home : public Member {
   public:
    // All connections share these two. Nothing stays in them after a callback.
    virtual std::span<char> read_buffer() = 0;
    virtual Arena& scratch() = 0;
    virtual void on_input(uint64_t id) = 0;  // The home calls serve() after the poll.
    virtual void on_closed(uint64_t id) = 0;

   protected:
    ~Home() = default;
  };

  Connection(Home& home, uint64_t id, bool has_tls)
      : home_(home), id_(id), session_(home, id, has_tls) {}

  // Takes the socket. False: it is closed, and the connection may be destroyed at once.
  bool open(Loop& loop, const ConnectedSocket& socket) { return stream_.open(loop, socket); }
  void serve();  // Runs requests and sends the output, as far as the socket takes it.
  void close() { stream_.close(); }
  bool is_closed() const { return stream_.closing(); }
  Session& session() { return session_; }

 private:
  Room on_room() override;
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override { home_.on_input(id_); }
  void on_closed() override { home_.on_closed(id_); }

  bool send();

  Home& home_;
  const uint64_t id_;
  Session session_;
  Stream stream_{*this};
};

}  // namespace cobnut::sentinel
