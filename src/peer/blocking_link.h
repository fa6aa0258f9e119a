// A connection to another server. Its calls block, and fail after the timeout passes without
// progress. Owner: one thread, which is no event loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "io/connect.h"
#include "io/tls.h"
#include "resp/reply_parser.h"

namespace cobnut {

class BlockingLink {
 public:
  // A wait ends when `gives_up` returns true.
  explicit BlockingLink(std::function<bool()> gives_up) : gives_up_(std::move(gives_up)) {}
  ~BlockingLink() { close(); }
  BlockingLink(const BlockingLink&) = delete;
  BlockingLink& operator=(const BlockingLink&) = delete;

  enum class Opening : uint8_t {
    kDone,
    kRefused,  // the network has answered that nobody is there
    kFailed,   // the name is unknown, the timeout has passed, or the TLS handshake has failed
  };

  // The next functions close the link if they fail.
  // Connects, or reuses a connection that is still good. It dials `address`, if that is given.
  Opening open(const ConnectOptions& to, const std::string& address = {});
  bool open_unix(const std::string& path, int64_t timeout_ms);
  bool flush();  // sends the requests that add() has buffered
  std::optional<std::string> read_line(size_t bytes_max);
  // Returns "+OK", or an error with its leading "-". Any other line closes the link.
  std::optional<std::string> read_status();
  // Its texts last until the next call.
  std::optional<ParsedReply> read_reply(const ReplyLimits& limits);

  void add(std::span<const Bytes> argv);
  bool is_open() const { return fd_ >= 0; }
  uint64_t connections() const { return connections_; }  // It rises with each new connection.
  const std::string& tls_problem() const { return tls_problem_; }  // since the last connect

  int64_t db = 0;       // the selected database
  int64_t used_ms = 0;  // monotonic time of the last use

 private:
  Opening connect(ConnectOptions to, const std::string& address);
  bool handshake();
  TlsSession::Step send_some(Bytes bytes);
  TlsSession::Step receive_some(std::span<char> room);
  bool may_go_on(TlsSession::Outcome outcome);
  bool await(int16_t events);  // It closes the link if it fails.
  void close();

  const std::function<bool()> gives_up_;
  int fd_ = -1;
  std::shared_ptr<TlsSession> tls_;  // nullptr if the link has no TLS
  int64_t timeout_ms_ = 0;
  uint64_t connections_ = 0;
  std::string tls_problem_;
  std::string in_, out_;
  size_t replied_ = 0;  // read_reply() has returned so many bytes of `in_`.
};

}  // namespace cobnut
