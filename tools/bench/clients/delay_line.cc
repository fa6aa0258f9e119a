// A distant host for servers that all run on this one. It makes a network device, and sends each of
// its IPv4 packets back with source and destination swapped, after a delay. So a connection to any
// address behind the device reaches this host again.
//
//   delay_line DEVICE MICROSECONDS    prints "ready" when the device exists
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

struct Packet {
  Clock::time_point due;
  std::string bytes;
};

[[noreturn]] void fail(const char* what) {
  perror(what);
  exit(1);
}

int open_device(const char* name) {
  ifreq request{};
  request.ifr_flags = IFF_TUN | IFF_NO_PI;
  snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
  const int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) != 0) fail("delay_line: /dev/net/tun");
  return device;
}

// The checksums stay right, since each is a sum that has both addresses.
void receive(int device, Clock::duration delay, std::deque<Packet>& line) {
  static std::vector<char> buffer(IP_MAXPACKET);
  char* const source = buffer.data() + offsetof(iphdr, saddr);
  char* const destination = buffer.data() + offsetof(iphdr, daddr);
  for (ssize_t size; (size = read(device, buffer.data(), buffer.size())) > 0;) {
    if (buffer[0] >> 4 != IPVERSION) continue;
    std::swap_ranges(source, destination, destination);
    line.push_back({Clock::now() + delay, {buffer.data(), static_cast<size_t>(size)}});
  }
}

void send_due(int device, std::deque<Packet>& line) {
  for (; !line.empty() && line.front().due <= Clock::now(); line.pop_front()) {
    const std::string& bytes = line.front().bytes;
    if (write(device, bytes.data(), bytes.size()) < 0) fail("delay_line: write");
  }
}

void await_work(int device, const std::deque<Packet>& line) {
  pollfd polled = {.fd = device, .events = POLLIN, .revents = 0};
  timespec wait{};
  if (!line.empty())
    wait.tv_nsec =
        std::max<long>(std::chrono::nanoseconds(line.front().due - Clock::now()).count(), 0);
  ppoll(&polled, 1, line.empty() ? nullptr : &wait, nullptr);
}

}  // namespace

int main(int argc, char** argv) {
  const std::chrono::microseconds delay(argc == 3 ? atoi(argv[2]) : 0);
  if (delay.count() <= 0 || delay >= std::chrono::seconds(1)) {
    fputs("usage: delay_line DEVICE MICROSECONDS, with less than a second\n", stderr);
    return 2;
  }
  prctl(PR_SET_TIMERSLACK, 1);
  const int device = open_device(argv[1]);
  puts("ready");
  fflush(stdout);
  for (std::deque<Packet> line;;) {
    await_work(device, line);
    receive(device, delay, line);
    send_due(device, line);
  }
}
