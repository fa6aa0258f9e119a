// A buffered RESP connection to another server. No call waits, and it calls nobody back: its owner
// reads and flushes in each turn of the loop. It also reads requests, because both sides of a slot
// migration send them.
//
// The owner bounds unsent(). The client stops reading while the owner is behind.
//
// Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/arena.h"
#include "peer/connecting.h"
#include "peer/peer_socket.h"
#include "resp/parser.h"
#include "resp/reply_parser.h"

namespace cobnut {

class RespClient final : private PeerSocket::Owner {
 public:
  struct Settings {
    ReplyLimits replies;
    PeerSocket::Settings socket;
    bool sets_tcp_nodelay = false;
  };

  RespClient(Loop& loop, Mailbox& home, ConnectOptions to, const Settings& settings);
  RespClient(Loop& loop, const ConnectedSocket& accepted, const Settings& settings);  // takes it
  ~RespClient() override { close({}); }

  bool is_connecting() const { return socket_ == nullptr && !has_failed(); }
  bool has_failed() const { return !problem_.empty(); }    // what came before can still be read
  const std::string& problem() const { return problem_; }  // why it has failed
  void close(const std::string& why);
  int64_t heard_ms() const { return heard_ms_; }  // monotonic: when the last bytes came

  // -- Output waits for flush().
  void append(Bytes bytes);
  void send(std::span<const std::string> argv);
  // Sends an encoded request without a copy of the whole. It must be the only unsent output.
  void send_shared(std::shared_ptr<const std::string> request);
  // Writes what the socket takes. It also pauses or resumes reading.
  void flush();
  size_t unsent() const { return output().size() - sent_; }
  bool is_sending() const {
    return unsent() > 0 || (socket_ != nullptr && socket_->is_backed_up());
  }
  uint64_t total_appended() const { return total_flushed_ + unsent(); }

  // -- Input. A view lasts until the next read, or the next turn of the loop.
  std::optional<std::string> read_line();  // a line that is too long closes the connection
  ParseStatus read_token(ReplyToken* token);
  // Turns the input buffer into the text of the last token. REQUIRES: unread() is empty.
  std::string release_text(const ReplyToken& token);
  std::span<const Bytes> read_request();  // empty: no request is complete
  Bytes unread() const { return Bytes(in_).substr(read_); }
  bool is_drained() const { return is_drained_; }  // read_request() has returned all there was
  uint64_t total_received() const { return total_received_; }
  // This includes the bytes that a read has found incomplete.
  uint64_t total_parsed() const { return total_received_ - unread().size() + incomplete_; }

 private:
  explicit RespClient(const Settings& settings);
  void open(Loop& loop, const ConnectedSocket& socket, const Settings& settings);
  void on_bytes(Bytes bytes) override;
  void on_lost(const std::string& why) override;
  Bytes output() const { return shared_out_ != nullptr ? *shared_out_ : out_; }
  void limit_reading();

  std::unique_ptr<Connecting> connecting_;
  PeerSocket* socket_ = nullptr;
  std::string problem_;
  int64_t heard_ms_;

  std::string out_;
  std::shared_ptr<const std::string> shared_out_;
  size_t sent_ = 0;  // an offset in output()
  uint64_t total_flushed_ = 0;

  std::string in_;
  size_t read_ = 0;        // an offset in in_
  size_t incomplete_ = 0;  // so many unread bytes are known to be no whole request or token
  uint64_t total_received_ = 0;
  bool is_drained_ = true;
  LineReader lines_;
  ReplyParser replies_;
  RequestParser requests_;
  std::optional<Arena> arena_;  // only requests need its memory
};

}  // namespace cobnut
