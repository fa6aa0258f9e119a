// A connection that sends pipelines of requests, and returns replies that own their text. Its calls
// block. Owner: one thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cli/server_url.h"
#include "config/flags.h"
#include "peer/blocking_link.h"

namespace cobnut::cli {

using Words = std::vector<std::string>;

struct Answer {
  ParsedReply::Kind kind = ParsedReply::Kind::kNull;
  std::string text = {};
  int64_t integer = 0;
  std::vector<Answer> elements = {};

  bool is_error() const { return kind == ParsedReply::Kind::kError; }
  bool is_error(Bytes beginning) const { return is_error() && text.starts_with(beginning); }
  // Returns what follows `name` in an array of names and values. It is null if there is none.
  const Answer& value_of(Bytes name) const;
  std::string field(Bytes name) const { return value_of(name).text; }
};

// Returns the answer to a pipeline of one request, or passes its error on.
Result<Answer> only_answer(Result<std::vector<Answer>> answers);

class Link : public BlockingLink {
 public:
  Link() : BlockingLink([this] { return is_late(); }) {}

  void add(const Words& words);
  // Sends the added requests, and reads so many replies. Nothing: the link has broken.
  std::optional<std::vector<Answer>> read_answers(size_t count);
  std::optional<Answer> call(const Words& words);
  // Returns the reply to AUTH, which may repeat the password. An empty login gets a null reply.
  std::optional<Answer> log_in(const Login& login) {
    return login.empty() ? Answer() : call(login.request());
  }
  bool is_late() const { return monotonic_clock_ms() >= deadline_ms; }

  int64_t deadline_ms = INT64_MAX;  // No call waits beyond this monotonic time.
  // The payload of DUMP has no limit. CLUSTER SLOTS is the deepest reply.
  ReplyLimits limits{.bulk_bytes_max = size_t{1} << 40, .elements_max = 1 << 24, .depth_max = 8};
};

// Parses the URL of this flag. If it has no password, it gets that of REDISCLI_AUTH.
Result<ServerUrl> url_of_flag(Bytes text, const std::string& flag);

// Returns the TLS settings for links to this URL, or nullptr for redis://. The links verify the
// host's name.
Result<std::shared_ptr<const TlsContext>> tls_of(const ServerUrl& url, const CommandLine& line);

// Splits a text such as "a=1,b=2", or the lines of INFO.
using Fields = std::map<std::string, std::string>;
Fields fields_of(Bytes text, char separator, char equals);

}  // namespace cobnut::cli
