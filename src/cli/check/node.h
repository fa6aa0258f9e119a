// Node is one connection to one server of the source. It sends only the commands of
// read_only_commands.h, at a bounded rate. Its calls block. Main thread.
//
// A command can fail in two ways. If the server refuses it, the Answer is an error, and the check
// goes on. If the connection is lost, or the server serves nobody, as with BUSY, the Result is an
// error, which ends the check.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/link.h"
#include "cli/server_url.h"

namespace cobnut::cli::check {

enum class Refusal : uint8_t {
  kNone,       // The answer is no error.
  kForbidden,  // The user lacks a permission.
  kUnknown,    // The server has no such command or subcommand, or has renamed it.
  kOther,      // It is another error, such as WRONGTYPE or MOVED.
};
Refusal refusal_of(const Answer& answer);

class Node {
 public:
  // `rate` is in commands a second.
  Node(ServerUrl url, std::shared_ptr<const TlsContext> tls, int64_t rate);

  // It also logs in and reads INFO, all within a few seconds. No error has the user or password.
  Status connect();

  // REQUIRES: is_read_only() holds for each request.
  Result<Answer> ask(const Words& request);
  // Sends the requests in pipelines, and returns one answer for each. Large replies count as
  // several commands for the rate.
  Result<std::vector<Answer>> ask_all(std::span<const Words> requests);

  const Address& address() const { return url_.address; }
  // Returns a field of INFO as it was at connect(). It is empty if the server has refused INFO.
  std::string info(const std::string& name) const;
  const Fields& info() const { return info_; }
  bool is_sentinel() const;
  bool is_valkey() const { return info_.contains("valkey_version"); }
  bool is_before(Bytes redis_version) const;  // It is false if the version is not known.
  std::string product() const;                // "Redis 7.0.15"

  bool was_forbidden() const { return was_forbidden_; }  // It has refused something with NOPERM.

 private:
  Status open();
  Status greet();
  Result<std::string> log_in();
  Status read_info();
  Result<std::vector<Answer>> exchange(std::span<const Words> requests);
  Error lost(int64_t waited_ms) const;
  void keep_rate(int64_t units);

  const ServerUrl url_;
  const std::shared_ptr<const TlsContext> tls_;
  const int64_t rate_;
  Link link_;
  Fields info_;
  bool is_connected_ = false;
  bool was_forbidden_ = false;
  int64_t next_us_ = 0;  // The rate allows the next command at this time.
};

}  // namespace cobnut::cli::check
