// A model of how many commands a server runs in a second on more cores than the machine has.
//
//   cores_model uniform|zipf|hot READ_KEYS WRITE_KEYS WRITE_PERCENT THREADS SHARDS READ_NS WRITE_NS
//               HANDOVER_NS SOCKET_US
//
// The load is that of cores.cc, over 1M keys. A read has READ_KEYS keys, and a write WRITE_KEYS.
// With SHARDS shards and no contention they take READ_NS and WRITE_NS, which cores_model.py
// measures. A cache line takes HANDOVER_NS from one core to another.
//
// The model follows src/executor/executor_gather.cc. A turn runs a pipeline of each client in
// batches, and then spends SOCKET_US for each without a shard. Readers share a shard, and a writer
// that waits keeps new readers out. A batch that has commands only tries, and passes over a client
// whose shard is busy. An empty batch waits for its shards in ascending order.
//
// It knows neither memory bandwidth, nor the locks of the kernel, nor a thread that loses its core.
// It also has no queues: its loops wait for as long as it takes. It prints the commands of a
// second, and the percentage of them that a server would have queued. The more those are, the less
// the rate can be trusted.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <functional>
#include <queue>
#include <random>
#include <string_view>
#include <utility>
#include <vector>

namespace {

constexpr int kClients = 50, kDepth = 16;
constexpr int kCountedTurns = 128;  // least number of counted turns, over all loops together

// These are the server's: see executor.h, executor_gather.cc and ordered_lock.h.
constexpr int kBatchCommands = 32, kBatchKeys = 128, kBusyMax = 4;  // each ends a batch
constexpr int kWrittenKeyWeight = 5, kFirstPassesMax = 2;
constexpr int kPatienceNs = 80'000, kPollNs = 300;

// These are assumptions.
constexpr int kGatherParts = 3;   // a third of a command's time passes before its batch runs
constexpr int kLinesAtOnce = 4;   // a batch fetches several lines at once, so each costs less
constexpr int kWrittenLines = 2;  // cache lines that a write changes in a shard, besides its lock
// Extra time for a batch that has met a busy shard. It stands for the cache misses that nothing
// hides.
constexpr int kColdNs = 400;

struct Setup {
  std::string_view choice;  // how keys are chosen: uniform, zipf or hot
  int read_keys, write_keys, write_percent, threads, shards;
  int read_ns, write_ns, handover_ns, socket_us;
};

enum class Mode : uint8_t { kNone, kReads, kWrites };

struct Command {
  std::vector<int> shards;  // one for each key
  Mode mode = Mode::kReads;
  int cost_ns = 0;
};

using Pipeline = std::vector<Command>;  // the last command runs first

constexpr int kNobody = -1;

struct Shard {
  bool is_held = false;
  int readers = 0, waiting_writers = 0;
  int last_user = kNobody, last_writer = kNobody;  // their caches have its lines
};

struct Batch {
  int commands = 0, keys = 0, busy = 0, run_ns = 0;
  int client_commands = 0, client_keys = 0;  // counts for the client whose turn it is
  std::vector<Pipeline> passed_over, later;
};

// An empty batch waits for the shards of one command.
struct Wait {
  int64_t began_ns = 0;
  size_t entered = 0;
  bool keeps_readers_out = false;
};

enum class State : uint8_t { kBeginsTurn, kGathers, kWaits, kRuns };

struct Loop {
  int index = 0;
  std::vector<Mode> modes;  // for each shard
  std::vector<int> held;
  std::deque<Pipeline> clients;  // the first one's turn is now
  State state = State::kBeginsTurn;
  Batch batch;
  Wait wait;
  int first_passes = 0;
  int64_t now_ns = 0;
  std::vector<int64_t> turns_began_ns;
};

class Model {
 public:
  explicit Model(const Setup& setup) : setup_(setup), shards_(setup.shards) {
    // The loops start in different parts of a turn, so that they do not use sockets all at once.
    const int64_t mean_ns =
        setup.read_ns + (setup.write_ns - setup.read_ns) * setup.write_percent / 100;
    const int64_t turn_ns = mean_ns * kClients * kDepth + sockets_ns();
    for (int i = 0; i < setup.threads; i++) {
      loops_.push_back({.index = i,
                        .modes = std::vector<Mode>(shards_.size()),
                        .now_ns = static_cast<int64_t>(random_() % turn_ns)});
    }
  }

  // The loop whose clock is furthest behind takes the next step.
  void play() {
    using Next = std::pair<int64_t, int>;
    std::priority_queue<Next, std::vector<Next>, std::greater<>> order;
    for (const Loop& loop : loops_) order.emplace(loop.now_ns, loop.index);
    const size_t turns = 3 + kCountedTurns / loops_.size();
    for (const Loop& awaited : loops_) {
      while (awaited.turns_began_ns.size() < turns) {
        Loop& loop = loops_[order.top().second];
        order.pop();
        step(loop);
        order.emplace(loop.now_ns, loop.index);
      }
    }
  }

  // Counts whole turns. It leaves out the first, during which other loops have not started yet.
  double commands_per_second() const {
    double rate = 0;
    for (const Loop& loop : loops_) {
      const std::vector<int64_t>& began_ns = loop.turns_began_ns;
      rate += 1e9 * kClients * kDepth * static_cast<double>(began_ns.size() - 2) /
              static_cast<double>(began_ns.back() - began_ns[1]);
    }
    return rate;
  }
  double queued_percent() const { return 100.0 * queued_ / taken_; }

 private:
  int64_t sockets_ns() const { return int64_t{1000} * setup_.socket_us * kClients; }

  void step(Loop& loop) {
    switch (loop.state) {
      case State::kBeginsTurn:
        return begin_turn(loop);
      case State::kGathers:
        return gather(loop);
      case State::kWaits:
        return await_shards(loop);
      case State::kRuns:
        return end_batch(loop);
    }
  }

  // ---- the load

  // Inverts the integral of Zipf's law. Beginning at 0.56 gives the first key its share.
  int draw_shard() {
    constexpr double kKeys = 1e6, kFirst = 0.56, kPower = 1 - 0.99;
    if (setup_.choice == "hot") return 0;
    if (setup_.choice == "uniform") return static_cast<int>(random_() % shards_.size());
    std::uniform_real_distribution<> area(std::pow(kFirst, kPower), std::pow(kKeys, kPower));
    const auto rank = static_cast<uint64_t>(std::lround(std::pow(area(random_), 1 / kPower)));
    return static_cast<int>((rank * 0x9e3779b97f4a7c15 >> 40) % shards_.size());
  }

  Command draw_command() {
    const bool writes = static_cast<int>(random_() % 100) < setup_.write_percent;
    std::vector<int> shards(writes ? setup_.write_keys : setup_.read_keys);
    std::ranges::generate(shards, [&] { return draw_shard(); });
    return {std::move(shards), writes ? Mode::kWrites : Mode::kReads,
            writes ? setup_.write_ns : setup_.read_ns};
  }

  void begin_turn(Loop& loop) {
    loop.turns_began_ns.push_back(loop.now_ns);
    for (int client = 0; client < kClients; client++)
      std::ranges::generate(loop.clients.emplace_back(kDepth), [&] { return draw_command(); });
    loop.state = State::kGathers;
  }

  // ---- shards

  void fetch_lines(Loop& loop, int& owner, int lines) const {
    if (std::exchange(owner, loop.index) != loop.index)
      loop.now_ns += lines * setup_.handover_ns / kLinesAtOnce;
  }

  bool enter(Loop& loop, int index, Mode wanted) {
    Shard& shard = shards_[index];
    Mode& mode = loop.modes[index];
    if (mode >= wanted) return true;
    const bool writes = wanted == Mode::kWrites;
    const int own_reads = mode == Mode::kReads ? 1 : 0;
    if (shard.is_held || (writes ? shard.readers > own_reads : shard.waiting_writers > 0))
      return false;
    fetch_lines(loop, shard.last_user, 1);
    if (writes) fetch_lines(loop, shard.last_writer, kWrittenLines);
    if (mode == Mode::kNone) loop.held.push_back(index);
    shard.readers += writes ? -own_reads : 1;
    shard.is_held = writes;
    mode = wanted;
    return true;
  }

  void leave_all(Loop& loop) {
    for (const int index : loop.held) {
      Shard& shard = shards_[index];
      fetch_lines(loop, shard.last_user, 1);
      if (std::exchange(loop.modes[index], Mode::kNone) == Mode::kReads) shard.readers--;
      shard.is_held = false;
    }
    loop.held.clear();
  }

  // ---- batches

  // Takes one command into the batch, or fails to.
  void gather(Loop& loop) {
    Command& command = loop.clients.front().back();
    Batch& batch = loop.batch;
    loop.now_ns += command.cost_ns / kGatherParts;
    if (std::ranges::all_of(command.shards, [&](int i) { return enter(loop, i, command.mode); }))
      return take(loop);
    const bool has_one_key = command.shards.size() == 1;
    if (batch.commands > 0 || (has_one_key && loop.clients.size() > 1 &&
                               (batch.busy > 0 || ++loop.first_passes <= kFirstPassesMax))) {
      batch.busy += has_one_key ? 1 : 1 + kBusyMax / 2;
      return next_client(loop);
    }
    leave_all(loop);
    std::ranges::sort(command.shards);
    loop.first_passes = 0;
    loop.wait = {.began_ns = loop.now_ns};
    loop.state = State::kWaits;
  }

  void await_shards(Loop& loop) {
    const Command& command = loop.clients.front().back();
    Wait& wait = loop.wait;
    for (; wait.entered < command.shards.size(); wait.entered++) {
      const int index = command.shards[wait.entered];
      Shard& shard = shards_[index];
      if (!enter(loop, index, command.mode)) {
        if (command.mode == Mode::kWrites && shard.readers > 0 &&
            !std::exchange(wait.keeps_readers_out, true))
          shard.waiting_writers++;
        loop.now_ns += kPollNs;
        return;
      }
      if (std::exchange(wait.keeps_readers_out, false)) shard.waiting_writers--;
    }
    if (loop.now_ns - wait.began_ns > kPatienceNs) queued_++;
    loop.state = State::kGathers;
    take(loop);
  }

  void take(Loop& loop) {
    Pipeline& pipeline = loop.clients.front();
    const Command& command = pipeline.back();
    int keys = static_cast<int>(command.shards.size());
    if (keys > 1 && command.mode == Mode::kWrites) keys *= kWrittenKeyWeight;
    Batch& batch = loop.batch;
    batch.commands++;
    batch.client_commands++;
    batch.keys += keys;
    batch.client_keys += keys;
    batch.run_ns += command.cost_ns - command.cost_ns / kGatherParts;
    if (batch.busy == 0) loop.first_passes = 0;
    taken_++;
    pipeline.pop_back();
    if (pipeline.empty() || batch.client_keys >= kBatchKeys) next_client(loop);
  }

  // Only here can a batch be full, so that other clients never cut a short pipeline.
  static void next_client(Loop& loop) {
    Batch& batch = loop.batch;
    if (Pipeline& left = loop.clients.front(); !left.empty())
      (batch.client_commands == 0 ? batch.passed_over : batch.later).push_back(std::move(left));
    loop.clients.pop_front();
    batch.client_commands = batch.client_keys = 0;
    if (batch.commands < kBatchCommands && batch.keys < kBatchKeys && batch.busy < kBusyMax &&
        !loop.clients.empty())
      return;
    loop.now_ns += batch.run_ns + (batch.commands > 0 && batch.busy > 0 ? kColdNs : 0);
    loop.state = State::kRuns;
  }

  void end_batch(Loop& loop) {
    leave_all(loop);
    Batch batch = std::exchange(loop.batch, {});
    std::ranges::move(batch.later, std::back_inserter(loop.clients));
    std::ranges::move(batch.passed_over, std::inserter(loop.clients, loop.clients.begin()));
    if (loop.clients.empty()) loop.now_ns += sockets_ns();
    loop.state = loop.clients.empty() ? State::kBeginsTurn : State::kGathers;
  }

  const Setup setup_;
  std::vector<Shard> shards_;
  std::vector<Loop> loops_;
  std::mt19937_64 random_{1};
  int taken_ = 0, queued_ = 0;  // commands
};

[[noreturn]] void fail_with_usage() {
  fputs(
      "usage: cores_model uniform|zipf|hot READ_KEYS WRITE_KEYS WRITE_PERCENT THREADS SHARDS "
      "READ_NS WRITE_NS HANDOVER_NS SOCKET_US\n",
      stderr);
  exit(1);
}

int number_in(const char* word, int least, int most) {
  char* end = nullptr;
  const int64_t number = strtoll(word, &end, 10);
  if (end == word || *end != '\0' || number < least || number > most) fail_with_usage();
  return static_cast<int>(number);
}

}  // namespace

int main(int argc, char** argv) {
  constexpr int kCostMax = 1'000'000;
  if (argc != 11) fail_with_usage();
  const Setup setup{.choice = argv[1],
                    .read_keys = number_in(argv[2], 1, 1000),
                    .write_keys = number_in(argv[3], 1, 1000),
                    .write_percent = number_in(argv[4], 0, 100),
                    .threads = number_in(argv[5], 1, 1024),
                    .shards = number_in(argv[6], 1, 16'384),
                    .read_ns = number_in(argv[7], kGatherParts, kCostMax),
                    .write_ns = number_in(argv[8], kGatherParts, kCostMax),
                    .handover_ns = number_in(argv[9], 0, kCostMax),
                    .socket_us = number_in(argv[10], 0, 1000)};
  if (setup.choice != "uniform" && setup.choice != "zipf" && setup.choice != "hot")
    fail_with_usage();
  Model model(setup);
  model.play();
  printf("%.0f %.2f\n", model.commands_per_second(), model.queued_percent());
}
