// The socket between this server and another one. It deletes itself when its handle has closed.
// Owner: the replication thread.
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
  // What is sent and not taken yet. The other server has to read before it gets more.
  static constexpr size_t kWaitingMax = 1 << 20;

  // Takes a descriptor, or what with_tls() has made of one. nullptr: it cannot be polled.
  static PeerSocket* open(Loop& loop, const ConnectedSocket& connected, Owner& owner);
  void send(Bytes bytes);
  bool is_backed_up() const { return !waiting_.empty(); }  // the socket has not taken all yet
  void pause_reading(bool pauses) { stream_.pause_reading(pauses); }  // reads nothing meanwhile
  void close();  // the last call; the owner hears nothing more

 private:
  explicit PeerSocket(Owner& owner) : stream_(*this), owner_(&owner) {}

  Room on_room() override { return {room_.get(), kRoomBytes}; }
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override { write(); }
  void on_closed() override { delete this; }
  void write();
  void lost(const std::string& why);

  static constexpr size_t kRoomBytes = 256 << 10;
  Stream stream_;
  Owner* owner_;  // nullptr: it is closing
  const std::unique_ptr<char[]> room_ = std::make_unique_for_overwrite<char[]>(kRoomBytes);
  std::string waiting_;
};

}  // namespace cobnut
