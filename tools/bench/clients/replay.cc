// Replays a trace against a server on this machine: reads each key, and stores it after a miss.
// Prints the number of misses.
//
//   replay TRACE FIRST END resp|memcached PORT CONNECTIONS PIPELINE SECONDS TTL_SECONDS [TAGS]
//
// It plays the requests from FIRST to before END, spread evenly over SECONDS. With 0 they go at
// full speed. A TTL of 0 is none. With TAGS, each key has one of so many hash tags, up to 1,000.
//
// A plain pipeline would miss a key again before the first miss has stored it. So a window of
// PIPELINE requests reads each of its keys once, and the further reads follow the window's writes.
// The server sees exactly one read for each request. The connections take turns, so that all
// threads of the server work and the order of the trace still holds.
#include <charconv>
#include <chrono>
#include <deque>
#include <string>
#include <thread>

#include "connection.h"
#include "trace.h"

namespace {

// Large values end a window early: a peer counts the buffers of its clients towards its limit.
constexpr size_t kWindowBytes = 64 << 10;

[[noreturn]] void fail_on(std::string_view reply) {
  errx(1, "the server replied: %s", std::string(reply).c_str());
}

size_t number_of(std::string_view text) {
  size_t number = 0;
  if (std::from_chars(text.begin(), text.end(), number).ec != std::errc())
    errx(1, "'%s' is not a number", std::string(text).c_str());
  return number;
}

void append_key(std::string& out, uint32_t key, size_t tags = 0) {
  const auto write_digits = [&](size_t number, ptrdiff_t from_end) {
    for (auto digit = out.rbegin() + from_end; number != 0; number /= 10)
      *digit++ = static_cast<char>('0' + number % 10);
  };
  out += tags == 0 ? "key:000000000000" : "k{000}0000000000";
  write_digits(key, 0);
  if (tags > 0) write_digits(key % tags, 11);
}

struct Options {
  size_t port, connections, pipeline, seconds, ttl_seconds, tags;
};

struct Resp {
  static constexpr std::string_view kStored = "+OK";
  static constexpr size_t kRefusalsMax = 0;

  static void append_get(std::string& out, uint32_t key, const Options& options) {
    append_key(out += "*2\r\n$3\r\nGET\r\n$16\r\n", key, options.tags);
    out += "\r\n";
  }
  static void append_set(std::string& out, Request request, const Options& options) {
    const size_t ttl_seconds = options.ttl_seconds;
    out += ttl_seconds == 0 ? "*3" : "*5";
    append_key(out += "\r\n$3\r\nSET\r\n$16\r\n", request.key, options.tags);
    out.append("\r\n$").append(std::to_string(request.value_bytes)).append("\r\n");
    out.append(request.value_bytes, 'v').append("\r\n");
    if (ttl_seconds == 0) return;
    const std::string ttl = std::to_string(ttl_seconds);
    out.append("$2\r\nEX\r\n$").append(std::to_string(ttl.size())).append("\r\n");
    out.append(ttl).append("\r\n");
  }
  static bool read_hit(Connection& connection) {
    const std::string_view line = connection.next_line();
    if (line == "$-1") return false;
    if (!line.starts_with('$')) fail_on(line);
    connection.skip(number_of(line.substr(1)) + 2);
    return true;
  }
};

struct Memcached {
  static constexpr std::string_view kStored = "STORED";
  // A full memcached refuses a write now and then. That costs it at most one further miss.
  static constexpr size_t kRefusalsMax = 250;

  static void append_get(std::string& out, uint32_t key, const Options& options) {
    append_key(out += "get ", key, options.tags);
    out += "\r\n";
  }
  static void append_set(std::string& out, Request request, const Options& options) {
    append_key(out += "set ", request.key, options.tags);
    out.append(" 0 ").append(std::to_string(options.ttl_seconds));
    out.append(" ").append(std::to_string(request.value_bytes)).append("\r\n");
    out.append(request.value_bytes, 'v').append("\r\n");
  }
  static bool read_hit(Connection& connection) {
    const std::string_view line = connection.next_line();
    if (line == "END") return false;
    if (!line.starts_with("VALUE ")) fail_on(line);
    connection.skip(number_of(line.substr(line.rfind(' ') + 1)) + strlen("\r\nEND\r\n"));
    return true;
  }
};

template <typename Protocol>
class Replay {
 public:
  Replay(const Trace& trace, Options options)
      : requests_(trace.requests), options_(options), last_window_(trace.keys) {
    for (size_t i = 0; i < options.connections; i++)
      connections_.emplace_back(static_cast<int>(options.port));
  }

  size_t count_misses() {
    const auto began = std::chrono::steady_clock::now();
    const auto interval = std::chrono::duration<double>(options_.seconds) / requests_.size();
    size_t misses = 0;
    while (next_ < requests_.size() || !repeated_.empty() || !missed_.empty()) {
      std::this_thread::sleep_until(began + interval * next_);
      take_window();
      exchange(connections_[window_ % connections_.size()]);
      misses += missed_.size();
    }
    return misses;
  }

 private:
  void take_window() {
    window_++;
    reads_.swap(repeated_);
    repeated_.clear();
    const size_t end = std::min(next_ + options_.pipeline, requests_.size());
    for (size_t bytes = 0; next_ < end && bytes < kWindowBytes; next_++) {
      const Request request = requests_[next_];
      (last_window_[request.key] == window_ ? repeated_ : reads_).push_back(request);
      last_window_[request.key] = window_;
      bytes += request.value_bytes;
    }
  }

  // The writes of the previous window and the reads of this one share a round trip.
  void exchange(Connection& connection) {
    out_.clear();
    for (const Request request : missed_) Protocol::append_set(out_, request, options_);
    for (const Request request : reads_) Protocol::append_get(out_, request.key, options_);
    connection.send_all(out_);
    for (; !missed_.empty(); missed_.pop_back()) {
      const std::string_view line = connection.next_line();
      if (line != Protocol::kStored && ++refusals_ > Protocol::kRefusalsMax) fail_on(line);
    }
    for (const Request request : reads_) {
      if (!Protocol::read_hit(connection)) missed_.push_back(request);
    }
  }

  const std::vector<Request>& requests_;
  const Options options_;
  std::deque<Connection> connections_;
  size_t next_ = 0;  // the first request that no window has taken
  size_t refusals_ = 0;
  uint32_t window_ = 0;
  std::vector<uint32_t> last_window_;  // by key
  std::vector<Request> reads_, repeated_, missed_;
  std::string out_;
};

}  // namespace

int main(int argc, char** argv) {
  const std::string_view protocol = argc == 10 || argc == 11 ? argv[4] : "";
  if (protocol != "resp" && protocol != "memcached")
    errx(1,
         "usage: replay TRACE FIRST END resp|memcached PORT CONNECTIONS PIPELINE SECONDS "
         "TTL_SECONDS [TAGS]");
  const Options options{number_of(argv[5]), number_of(argv[6]), number_of(argv[7]),
                        number_of(argv[8]), number_of(argv[9]), argc == 11 ? number_of(argv[10]) : 0};
  if (options.tags > 1000) errx(1, "TAGS must be at most 1000");
  if (options.connections == 0 || options.pipeline == 0)
    errx(1, "CONNECTIONS and PIPELINE must be at least 1");
  Trace trace = read_trace(argv[1]);
  const size_t first = number_of(argv[2]),
               end = std::min(number_of(argv[3]), trace.requests.size());
  if (first >= end) errx(1, "there is no request between FIRST and END");
  trace.requests.resize(end);
  trace.requests.erase(trace.requests.begin(),
                       trace.requests.begin() + static_cast<ptrdiff_t>(first));
  printf("%zu\n", protocol == "resp" ? Replay<Resp>(trace, options).count_misses()
                                     : Replay<Memcached>(trace, options).count_misses());
}
