// A connection to the client port of another node. It carries one request at a time, because the
// node runs the commands of a connection one after the other (I6).
//
// Owner: the thread of Links.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "io/stream.h"
#include "peer/connecting.h"
#include "search_service/cluster/response.h"

namespace cobnut::search_service {

// Where a node listens, and how to log in there.
struct NodeAddress {
  std::string node;  // its id
  std::string host, source_ip;
  uint16_t port = 0;
  std::shared_ptr<const TlsContext> tls;  // nullptr: the link is plain
  std::vector<std::string> login;         // the arguments of AUTH; empty: none is sent

  bool operator==(const NodeAddress&) const = default;
};

class Link final : private Stream::Owner {
 public:
  struct Close {
    void operator()(Link* link) const;
  };
  using Pointer = std::unique_ptr<Link, Close>;  // the link is deleted when its handle has closed

  static Pointer open(Loop& loop, Mailbox& mailbox, const NodeAddress& route);  // does not wait

  // REQUIRES: the response to the request before was taken.
  void send(std::shared_ptr<const std::string> request);
  std::optional<Response> take_response();  // nothing: it has not come yet
  size_t take_byte_count() { return std::exchange(byte_count_, 0); }  // of what has come since
  bool is_connecting() const { return !is_open_ && !is_broken(); }
  bool is_broken() const { return failure_.has_value(); }

 private:
  Link() : stream_(*this) {}

  void on_connected(Loop& loop, const NodeAddress& route, Result<int> fd);
  Room on_room() override { return {room_, sizeof room_}; }
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override;
  void on_closed() override { delete this; }
  void fail(Response why);

  std::unique_ptr<Connecting> connecting_;
  Stream stream_;
  bool is_open_ = false;
  std::string auth_;                            // empty: the link is logged in
  std::shared_ptr<const std::string> request_;  // nullptr: no response is due
  size_t sent_ = 0;                             // bytes of auth_, or else of request_
  std::string received_;
  size_t byte_count_ = 0;
  std::optional<Response> response_, failure_;
  char room_[16 << 10];
};

}  // namespace cobnut::search_service
