// Measures latency at a fixed rate, while a server on 127.0.0.1 does some background work.
//
//   fixed_rate PORT RATE MILLISECONDS KEYS VALUE_BYTES SET_PERCENT START PROBE END
//
// It sends GETs and SETs of random keys at random times, whether or not replies have come. A
// latency counts from the time at which the request was due, so a pause delays all that fall into
// it.
//
// START and PROBE are inline commands. START begins the work, which has ended when the reply to
// PROBE contains END. The load lasts until then, and at least MILLISECONDS. The client prints how
// long the work took, and then the latency of each request, all in µs.
#include <err.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <optional>
#include <random>
#include <string>
#include <string_view>

#include "connect.h"

namespace {

constexpr size_t kConnections = 32;
constexpr double kProbeEveryUs = 25e3, kRunUsMax = 120e6;

double now_us() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration<double, std::micro>(now).count();
}

// The client does not spin, because a VM with a CPU quota is paused when all its cores are busy.
void wait_for_replies(int poll, double until_us) {
  pollfd readable{.fd = poll, .events = POLLIN, .revents = 0};
  const double wait_us = std::clamp(until_us - now_us(), 0.0, kProbeEveryUs);
  const timespec timeout{.tv_sec = 0, .tv_nsec = static_cast<long>(wait_us * 1e3)};
  ppoll(&readable, 1, &timeout, nullptr);
}

// Returns the size of the first reply, or 0 if it is incomplete. It is a line or a bulk string.
size_t reply_bytes(std::string_view in) {
  const size_t line = in.find("\r\n");
  if (line == std::string_view::npos) return 0;
  // A full server may refuse writes. The caller finds them in INFO errorstats.
  if (in[0] == '-' && !in.starts_with("-OOM"))
    errx(1, "the server replied %s", std::string(in.substr(0, line)).c_str());
  const bool is_bulk = in[0] == '$' && in[1] != '-';
  const size_t bytes = line + 2 + (is_bulk ? strtoul(&in[1], nullptr, 10) + 2 : 0);
  return bytes <= in.size() ? bytes : 0;
}

// A connection that never blocks.
class Link {
 public:
  void open(int port, int poll) {
    socket_ = connect_to(port);
    epoll_event event{.events = EPOLLIN, .data = {.ptr = this}};
    if (epoll_ctl(poll, EPOLL_CTL_ADD, socket_, &event) != 0) err(1, "epoll_ctl");
  }
  bool is_idle() const { return due_us_.empty(); }

  void add(std::string_view request, double due_us) {
    out_ += request;
    due_us_.push_back(due_us);
  }

  void flush() {
    if (out_.empty()) return;
    const ssize_t sent = send(socket_, out_.data(), out_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent > 0) out_.erase(0, static_cast<size_t>(sent));
  }

  // Calls on_reply(reply, latency_us) for each whole reply. REQUIRES: the socket is readable.
  void receive(const auto& on_reply) {
    char buffer[1 << 16];
    const ssize_t got = recv(socket_, buffer, sizeof buffer, 0);
    if (got <= 0) errx(1, "the server closed a connection");
    std::string_view unread = in_.append(buffer, static_cast<size_t>(got));
    while (const size_t bytes = reply_bytes(unread)) {
      on_reply(unread.substr(0, bytes), now_us() - due_us_.front());
      due_us_.pop_front();
      unread.remove_prefix(bytes);
    }
    in_.erase(0, in_.size() - unread.size());
  }

 private:
  int socket_ = -1;
  std::string in_, out_;
  std::deque<double> due_us_;  // one for each request that has no reply yet
};

class Requests {
 public:
  Requests(uint64_t keys, size_t value_bytes, uint64_t set_percent)
      : keys_(keys), set_percent_(set_percent) {
    value_.append(std::to_string(value_bytes)).append("\r\n");
    for (size_t i = 0; i < value_bytes; i++) value_ += static_cast<char>('!' + random_() % 90);
    value_ += "\r\n";
  }

  std::string next() {
    const bool sets = random_() % 100 < set_percent_;
    char head[64];
    snprintf(head, sizeof head, "*%d\r\n$3\r\n%s\r\n$16\r\nkey:%012llu\r\n", sets ? 3 : 2,
             sets ? "SET" : "GET", static_cast<unsigned long long>(random_() % keys_));
    return sets ? head + value_ : head;
  }

 private:
  const uint64_t keys_, set_percent_;
  std::mt19937_64 random_{1};
  std::string value_ = "$";
};

}  // namespace

int main(int argc, char** argv) {
  const auto number = [&](int index) { return strtoull(argv[index], nullptr, 10); };
  if (argc != 10 || number(2) == 0 || number(4) == 0)
    errx(1, "needs PORT RATE MILLISECONDS KEYS VALUE_BYTES SET_PERCENT START PROBE END");
  Requests requests(number(4), number(5), number(6));
  std::mt19937_64 random(2);
  std::exponential_distribution<> gap_us(atof(argv[2]) / 1e6);
  prctl(PR_SET_TIMERSLACK, 1UL);  // By default a sleep may end 50 µs late.
  const int poll = epoll_create1(0);
  std::array<Link, kConnections + 1> links;
  for (Link& link : links) link.open(atoi(argv[1]), poll);
  Link& control = links.back();

  const double begin_us = now_us(), end_us = begin_us + atof(argv[3]) * 1e3;
  double due_us = begin_us, probed_us = begin_us;
  std::optional<double> work_us;
  std::deque<double> latencies_us;
  const auto has_more = [&] { return due_us < end_us || !work_us; };
  control.add(std::string(argv[7]) + "\r\n", begin_us);
  for (size_t sent = 0; has_more() || latencies_us.size() < sent;) {
    const double now = now_us();
    if (now > begin_us + kRunUsMax) errx(1, "the server has not finished in time");
    for (; due_us <= now && has_more(); due_us += gap_us(random), sent++)
      links[random() % kConnections].add(requests.next(), due_us);
    if (!work_us && control.is_idle() && now >= probed_us + kProbeEveryUs) {
      control.add(std::string(argv[8]) + "\r\n", now);
      probed_us = now;
    }
    for (Link& link : links) link.flush();
    wait_for_replies(poll, due_us);
    epoll_event events[kConnections];
    for (int i = 0, ready = epoll_wait(poll, events, kConnections, 0); i < ready; i++) {
      Link& link = *static_cast<Link*>(events[i].data.ptr);
      link.receive([&](std::string_view reply, double latency_us) {
        if (&link != &control) return latencies_us.push_back(latency_us);
        if (reply.find(argv[9]) != std::string_view::npos) work_us = now_us() - begin_us;
      });
    }
  }
  printf("%.0f\n", work_us.value_or(0));
  for (const double latency_us : latencies_us) printf("%.0f\n", latency_us);
}
