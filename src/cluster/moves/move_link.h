// The connection between the source and the target of a move. After one line in reply to each
// request of the login, both sides send requests and no replies.
//
// Owner: the mover's thread. A job may read from it while that thread waits for the job.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/arena.h"
#include "replication/byte_sink.h"
#include "replication/connecting.h"
#include "replication/peer_socket.h"
#include "resp/parser.h"

namespace cobnut::cluster {

class MoveLink final : public replication::ByteSink, private replication::PeerSocket::Owner {
 public:
  MoveLink(Loop& loop, const ConnectedSocket& socket);  // takes it
  MoveLink(Loop& loop, LoopPort& port, ConnectTo to);
  ~MoveLink() override;
  MoveLink(const MoveLink&) = delete;
  MoveLink& operator=(const MoveLink&) = delete;

  // Why the link has ended; empty: it has not. What came before can still be read.
  const std::string& problem() const { return problem_; }
  int64_t heard_ms() const { return heard_ms_; }  // monotonic: when the last bytes came

  // -- These wait for flush().
  void append(Bytes bytes) override { out_.append(bytes); }
  void send(std::span<const std::string> words);
  void say(Bytes step, Bytes argument);  // CLUSTER SYNCSLOTS step argument
  void say(Bytes step);
  size_t unsent() const { return out_.size() - sent_; }
  // Writes what the socket takes. It also stops or resumes reading, by how much is unread.
  void flush();

  std::optional<std::string> read_line();
  // The next request; empty: none is complete. The words last until the next call, or the next turn
  // of the loop.
  std::span<const Bytes> read_request();
  size_t unread() const { return in_.size() - read_; }
  bool is_drained() const { return is_drained_; }  // read_request() has returned all there was

 private:
  void open(const ConnectedSocket& socket);
  void on_bytes(Bytes bytes) override;
  void on_lost(const std::string& why) override;
  void end(const std::string& why);

  Loop& loop_;
  std::unique_ptr<replication::Connecting> connecting_;
  replication::PeerSocket* socket_ = nullptr;
  std::string problem_;
  int64_t heard_ms_;

  std::string out_, in_;
  size_t sent_ = 0, read_ = 0;  // bytes of these two
  bool is_drained_ = true, rests_ = false;
  RequestParser parser_;
  Arena arena_;
};

// The step of a request CLUSTER SYNCSLOTS, in capitals. Empty: it is another request.
std::string step_of(std::span<const Bytes> words);

}  // namespace cobnut::cluster
