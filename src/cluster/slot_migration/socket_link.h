// Adapts RespClient to MigrationLink, which the simulator implements without sockets.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <utility>

#include "cluster/slot_migration/migration_link.h"
#include "peer/resp_client.h"
#include "replication/master/byte_sink.h"

namespace cobnut::cluster {

class SocketLink final : public MigrationLink, public replication::ByteSink {
 public:
  SocketLink(Loop& loop, const ConnectedSocket& accepted) : client_(loop, accepted, kSettings) {}
  SocketLink(Loop& loop, Mailbox& home, ConnectOptions to)
      : client_(loop, home, std::move(to), kSettings) {}

  const std::string& problem() const override { return client_.problem(); }
  int64_t heard_ms() const override { return client_.heard_ms(); }

  void append(Bytes bytes) override { client_.append(bytes); }
  void reply(Bytes line) override { client_.append(std::string(line) + "\r\n"); }
  void send(std::span<const std::string> argv) override { client_.send(argv); }
  size_t unsent() const override { return client_.unsent(); }
  uint64_t appended() const { return client_.total_appended(); }
  void flush() override { client_.flush(); }

  std::optional<std::string> read_line() override { return client_.read_line(); }
  std::span<const Bytes> read_request() override { return client_.read_request(); }
  size_t unread() const override { return client_.unread().size(); }
  uint64_t taken() const override { return client_.total_parsed(); }
  bool is_drained() const override { return client_.is_drained(); }
  Bytes unread_bytes() const { return client_.unread(); }

 private:
  static constexpr size_t kLineBytesMax = 4096 + 1;  // includes the LF
  static constexpr RespClient::Settings kSettings{.replies = {.line_bytes_max = kLineBytesMax}};

  RespClient client_;
};

}  // namespace cobnut::cluster
