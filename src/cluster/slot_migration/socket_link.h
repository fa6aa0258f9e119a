// A MigrationLink over a socket.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/arena.h"
#include "cluster/slot_migration/migration_link.h"
#include "peer/connecting.h"
#include "peer/peer_socket.h"
#include "replication/master/byte_sink.h"
#include "resp/parser.h"

namespace cobnut::cluster {

class SocketLink final : public MigrationLink,
                         public replication::ByteSink,
                         private PeerSocket::Owner {
 public:
  SocketLink(Loop& loop, const ConnectedSocket& socket);  // takes it
  SocketLink(Loop& loop, Mailbox& mailbox, ConnectOptions to);
  ~SocketLink() override;
  SocketLink(const SocketLink&) = delete;
  SocketLink& operator=(const SocketLink&) = delete;

  const std::string& problem() const override { return problem_; }
  int64_t heard_ms() const override { return heard_ms_; }

  void append(Bytes bytes) override { out_.append(bytes); }
  void reply(Bytes line) override { out_.append(line).append("\r\n"); }
  void send(std::span<const std::string> argv) override;
  size_t unsent() const override { return out_.size() - sent_; }
  uint64_t appended() const { return flushed_ + unsent(); }  // all bytes so far
  void flush() override;

  std::optional<std::string> read_line() override;
  std::span<const Bytes> read_request() override;
  size_t unread() const override { return in_.size() - read_; }
  uint64_t taken() const override { return received_ - unread() + incomplete_; }
  bool is_drained() const override { return is_drained_; }
  Bytes unread_bytes() const { return Bytes(in_).substr(read_); }

 private:
  void open(const ConnectedSocket& socket);
  void on_bytes(Bytes bytes) override;
  void on_lost(const std::string& why) override;
  void end(const std::string& why);
  void limit_reading();

  Loop& loop_;
  std::unique_ptr<Connecting> connecting_;
  PeerSocket* socket_ = nullptr;
  std::string problem_;
  int64_t heard_ms_;

  uint64_t flushed_ = 0, received_ = 0;  // all bytes so far
  std::string out_, in_;
  size_t sent_ = 0, read_ = 0;  // bytes of these two
  size_t incomplete_ = 0;       // unread bytes that are known to be no whole request
  bool is_drained_ = true, rests_ = false;
  RequestParser parser_;
  Arena arena_;
};

}  // namespace cobnut::cluster
