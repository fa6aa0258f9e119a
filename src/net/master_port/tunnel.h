// Copies bytes between a client and the master, without looking at them. While one side does not
// take what was read for it, the other side is not read. So a tunnel keeps at most two reads for
// each direction, and nothing while it is idle.
//
// The end of either side's bytes is passed on as a half-close. The tunnel closes when the master
// has ended, and the client has got all its bytes (io/lingering.h).
// Owner: the thread of master-port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "io/stream.h"

namespace cobnut::master_port {

class Tunnel {
 public:
  static constexpr size_t kReadBytes = 64 * 1024;

  using Closed = std::function<void(Tunnel&)>;  // It is called once.

  // All tunnels of a loop read into the same `scratch`.
  Tunnel(Loop& loop, std::span<char> scratch, Closed closed)
      : loop_(loop), scratch_(scratch), closed_(std::move(closed)) {}

  // Either of these two starts it, and takes the sockets.
  void connect(int client, int master);
  void refuse(int client, Bytes reply);  // The client gets this reply in place of a master.

  void tick(int64_t now_ms);
  // Passes on what has arrived from the master, and waits for nothing more.
  void give_up_master();
  void close();

 private:
  class Side final : private Stream::Owner {
   public:
    Side(Tunnel& tunnel, Side& other) : tunnel_(tunnel), other_(other) {}

    bool open(int fd);
    void send(Bytes bytes);
    void advance();
    void close();
    int fd() const { return stream_.fd(); }
    bool is_open() const { return is_open_; }
    bool has_ended() const { return !is_open_ || input_ == Input::kEnded; }
    bool has_got_all() const { return is_shut_down_; }

   private:
    enum class Input : uint8_t {
      kPolled,
      kFailed,  // The loop polls the socket no more, but it may still have bytes.
      kEnded,
    };

    Room on_room() override { return {tunnel_.scratch_.data(), tunnel_.scratch_.size()}; }
    void on_read(size_t bytes) override;
    void on_end(int error) override;
    void on_writable() override;
    void on_closed() override {}
    void read_after_failure();

    Tunnel& tunnel_;
    Side& other_;
    Stream stream_{*this};
    std::string unsent_;  // bytes of the other side that this socket has not taken yet
    Input input_ = Input::kPolled;
    bool is_open_ = false;
    bool is_broken_ = false;  // A write has failed, so further bytes for it are discarded.
    bool is_shut_down_ = false;
  };

  void advance();

  Loop& loop_;
  const std::span<char> scratch_;
  const Closed closed_;
  Side client_{*this, master_};
  Side master_{*this, client_};
  int64_t active_ms_ = 0;         // monotonic: when a socket was last read or written
  int64_t until_ms_ = INT64_MAX;  // monotonic: set when the master has ended
};

}  // namespace cobnut::master_port
