// The socket between this server and another one. It deletes itself when its handle has closed.
// Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "io/stream.h"

namespace cobnut {

class PeerSocket final : private Stream::Owner {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_bytes(Bytes bytes) = 0;
    virtual void on_lost(const std::string& why) = 0;  // nothing follows
  };
  struct Settings {
    size_t read_bytes = 256 << 10;  // the size of its read buffer
    const char* eof_reason = "the other server has closed the connection";
  };
  // The connection is lost if more bytes than this wait for the other server to read them.
  static constexpr size_t kWaitingMax = 1 << 20;

  // Takes a descriptor, or what with_tls() has made of one. nullptr: it cannot be polled.
  static PeerSocket* open(Loop& loop, const ConnectedSocket& connected, Owner& owner,
                          const Settings& settings);
  void send(Bytes bytes);
  bool is_backed_up() const { return !waiting_.empty(); }  // the socket has not taken all yet
  void pause_reading(bool pauses) { stream_.pause_reading(pauses); }  // reads nothing meanwhile
  void close();  // the last call; the owner hears nothing more

 private:
  PeerSocket(Owner& owner, const Settings& settings)
      : settings_(settings), stream_(*this), owner_(&owner) {}

  Room on_room() override { return {room_.get(), settings_.read_bytes}; }
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override { write(); }
  void on_closed() override { delete this; }
  void write();
  void lost(const std::string& why);

  const Settings settings_;
  Stream stream_;
  Owner* owner_;  // nullptr: it is closing
  const std::unique_ptr<char[]> room_ =
      std::make_unique_for_overwrite<char[]>(settings_.read_bytes);
  std::string waiting_;
};

}  // namespace cobnut
