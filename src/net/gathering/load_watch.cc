#include "net/gathering/load_watch.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "net/loop_thread.h"

namespace cobnut {
namespace {

constexpr int64_t kLoadPeriodUs = 90'000;  // so that each tick of 100 ms ends one

}  // namespace

bool gathers_by_load(const Server& server, const Options& options) {
  return options.gather_clients == GatherClients::kAuto && server.backups.gates_replies.load();
}

void LoadWatch::tick() {
  const Options& options = server_.options.current();
  const bool is_automatic = gathers_by_load(server_, options);
  if (!is_automatic) last_.reset();
  const bool gathers =
      is_automatic ? follow_load() : options.gather_clients == GatherClients::kAlways;
  if (gathers != server_.gathers_clients.load()) server_.gathers_clients.store(gathers);
}

// Without requests it reads no thread's clock, because each is a system call.
bool LoadWatch::follow_load() {
  const bool gathers = server_.gathers_clients.load();
  const int64_t now_us = monotonic_clock_us();
  if (last_ && now_us - last_->at_us < kLoadPeriodUs) return gathers;
  if (last_ && server_.sum(&LoopCounters::reads) == last_->reads) {
    last_->at_us = now_us;
    return rule_.judge({}, now_us / 1000);
  }
  const std::optional<Reading> before = std::exchange(last_, read());
  return before ? rule_.judge(load_between(*before, *last_), now_us / 1000) : gathers;
}

LoadWatch::Reading LoadWatch::read() const {
  Reading reading{.at_us = monotonic_clock_us(),
                  .position = server_.aof.log->appended(),
                  .reads = server_.sum(&LoopCounters::reads)};
  for (Mailbox* mailbox : server_.loops) {
    auto& loop = static_cast<LoopThread&>(*mailbox);
    const int64_t cpu_us = loop.cpu_clock().used_us();
    reading.long_work_ns += loop.home().requests.long_work_ns();
    reading.cpu_of_all_us += cpu_us;
    if (mailbox == server_.loops.front()) reading.cpu_of_first_us = cpu_us;
  }
  return reading;
}

// CONFIG RESETSTAT lowers the count of reads.
LoopLoad LoadWatch::load_between(const Reading& before, const Reading& after) {
  const auto us = static_cast<double>(after.at_us - before.at_us);
  const auto per_us = [&](auto field) {
    return static_cast<double>(after.*field - std::min(before.*field, after.*field)) / us;
  };
  return {.has_backed_writes = after.position != before.position,
          .reads_per_s = per_us(&Reading::reads) * 1e6,
          .cpu_of_all = per_us(&Reading::cpu_of_all_us),
          .cpu_of_first = per_us(&Reading::cpu_of_first_us),
          .long_work = per_us(&Reading::long_work_ns) / 1000};
}

}  // namespace cobnut
