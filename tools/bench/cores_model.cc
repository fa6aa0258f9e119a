// A model of how many commands a server runs in a second on more cores than the machine has.
//
//   cores_model uniform|zipf|hot READ_KEYS WRITE_PERCENT THREADS SHARDS READ_NS WRITE_NS
//               HANDOVER_NS SOCKET_US
//
// The load is that of cores.cc, over 1M keys. A read has READ_KEYS keys, and a write has one. On one
// thread they take READ_NS and WRITE_NS. A cache line takes HANDOVER_NS from one core to another,
// and each pipeline takes SOCKET_US without a shard. cores_model.py measures these costs.
//
// The model knows the rules by which loops enter shards. Readers share a shard, and a writer that
// waits keeps new readers out. A batch that has commands only tries, and passes over a client whose
// shard is busy. An empty batch waits for its shards in ascending order.
//
// It knows neither memory bandwidth, nor the locks of the kernel, nor a thread that loses its core.
// Prints the commands of a second.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <random>
#include <string_view>
#include <utility>
#include <vector>

namespace {

constexpr int64_t kStepNs = 20, kRunNs = 20'000'000;
// At first, a loop passes over the clients that need a hot shard and runs the others. That ends when
// most clients stand at such a shard, so the beginning is not counted.
constexpr int64_t kWarmUpNs = 20'000'000;
constexpr int kClients = 50, kDepth = 16;
constexpr int kBatchCommands = 32, kBatchKeys = 128, kPassesMax = 4;  // each ends a batch

// These three are assumptions.
constexpr int kGatherParts = 3;  // a third of a command's time passes before its batch runs
constexpr int kLinesAtOnce = 2;  // a batch fetches several locks at once, so each costs less
constexpr int kColdNs = 400;     // of each batch: the cache misses that nothing hides

struct Setup {
  std::string_view choice;  // of keys
  int read_keys, write_percent, threads, shards;
  int read_ns, write_ns, handover_ns, socket_us;
};

struct Command {
  std::vector<int> shards;  // ascending, one for each key
  bool writes = false;
};

constexpr int kNobody = -1;

struct Shard {
  int writer = kNobody;  // holds it, or waits for its readers
  int readers = 0;
  int last = kNobody;  // has the cache line of its lock
};

enum class Mode : uint8_t { kNone, kReads, kWrites };
enum class State : uint8_t { kGathers, kWaits, kRuns };

struct Batch {
  int commands = 0, keys = 0, passes = 0;
  int run_ns = kColdNs;
};

struct Loop {
  int index = 0;
  std::deque<std::deque<Command>> clients;  // their pipelines; the first one's turn is now
  std::vector<Mode> modes;                  // for each shard
  std::vector<int> held;
  State state = State::kGathers;
  Batch batch;
  int64_t busy_until_ns = 0;
};

class Model {
 public:
  explicit Model(const Setup& setup) : setup_(setup), shards_(setup.shards) {
    constexpr int kStartsWithinNs = 20'000;
    for (int i = 0; i < setup.threads; i++) {
      Loop loop{.index = i, .modes = std::vector<Mode>(shards_.size())};
      for (int client = 0; client < kClients; client++) loop.clients.push_back(draw_pipeline());
      loop.busy_until_ns = static_cast<int64_t>(random_() % kStartsWithinNs);
      loops_.push_back(std::move(loop));
    }
  }

  double commands_per_second() {
    for (int64_t now_ns = 0; now_ns < kWarmUpNs + kRunNs; now_ns += kStepNs) {
      if (now_ns == kWarmUpNs) done_ = 0;
      const size_t first = random_() % loops_.size();  // so that no loop wins every race
      for (size_t i = 0; i < loops_.size(); i++) {
        Loop& loop = loops_[(first + i) % loops_.size()];
        if (loop.busy_until_ns > now_ns) continue;
        // What a loop has done since the last step must not be rounded up to a whole step.
        loop.busy_until_ns = std::max(loop.busy_until_ns, now_ns - kStepNs);
        loop.state == State::kRuns ? end_batch(loop) : gather(loop);
      }
    }
    return 1e9 * static_cast<double>(done_) / kRunNs;
  }

 private:
  // Inverts the integral of Zipf's law. Beginning at 0.56 gives the first key its share.
  int draw_shard() {
    constexpr double kKeys = 1e6, kFirst = 0.56, kZipf = 0.99;
    if (setup_.choice == "hot") return 0;
    const double power = setup_.choice == "zipf" ? 1 - kZipf : 1;
    std::uniform_real_distribution<> area(std::pow(kFirst, power), std::pow(kKeys, power));
    const auto rank = static_cast<uint64_t>(std::lround(std::pow(area(random_), 1 / power)));
    return static_cast<int>((rank * 0x9e3779b97f4a7c15 >> 40) % shards_.size());
  }

  std::deque<Command> draw_pipeline() {
    std::deque<Command> commands(kDepth);
    for (Command& command : commands) {
      command.writes = static_cast<int>(random_() % 100) < setup_.write_percent;
      command.shards.resize(command.writes ? 1 : setup_.read_keys);
      std::ranges::generate(command.shards, [&] { return draw_shard(); });
      std::ranges::sort(command.shards);
    }
    return commands;
  }

  bool enter(Loop& loop, int index, Mode wanted) {
    Shard& shard = shards_[index];
    Mode& mode = loop.modes[index];
    if (mode >= wanted) return true;
    if (shard.writer != kNobody && shard.writer != loop.index) return false;
    const int own_reads = mode == Mode::kReads ? 1 : 0;
    if (wanted == Mode::kWrites && shard.readers > own_reads) {
      if (loop.state == State::kWaits) shard.writer = loop.index;
      return false;
    }
    if (std::exchange(shard.last, loop.index) != loop.index)
      loop.busy_until_ns += setup_.handover_ns / kLinesAtOnce;
    if (mode == Mode::kNone) loop.held.push_back(index);
    shard.readers += wanted == Mode::kReads ? 1 : -own_reads;
    if (wanted == Mode::kWrites) shard.writer = loop.index;
    mode = wanted;
    return true;
  }

  void leave_all(Loop& loop) {
    for (const int index : loop.held) {
      if (std::exchange(loop.modes[index], Mode::kNone) == Mode::kReads) {
        shards_[index].readers--;
      } else {
        shards_[index].writer = kNobody;
      }
    }
    loop.held.clear();
  }

  // Takes one command into the batch, or fails to.
  void gather(Loop& loop) {
    std::deque<Command>& pipeline = loop.clients.front();
    const Command& command = pipeline.front();
    const Mode wanted = command.writes ? Mode::kWrites : Mode::kReads;
    const int cost_ns = command.writes ? setup_.write_ns : setup_.read_ns;
    const bool is_new = loop.state == State::kGathers;
    if (is_new) loop.busy_until_ns += cost_ns / kGatherParts;
    Batch& batch = loop.batch;
    if (std::ranges::all_of(command.shards, [&](int i) { return enter(loop, i, wanted); })) {
      loop.state = State::kGathers;
      batch.commands++;
      batch.keys += static_cast<int>(command.shards.size());
      batch.run_ns += cost_ns - cost_ns / kGatherParts;
      pipeline.pop_front();
      if (pipeline.empty()) turn_to_next_client(loop, draw_pipeline());
    } else if (batch.commands == 0) {
      if (is_new) leave_all(loop);
      loop.state = State::kWaits;
    } else {
      batch.passes++;
      turn_to_next_client(loop, std::move(pipeline));
    }
    if (batch.commands < kBatchCommands && batch.keys < kBatchKeys && batch.passes < kPassesMax)
      return;
    loop.busy_until_ns += batch.run_ns;
    loop.state = State::kRuns;
  }

  // `left`: what the client whose turn ends has to run in its next one.
  static void turn_to_next_client(Loop& loop, std::deque<Command> left) {
    loop.clients.pop_front();
    loop.clients.push_back(std::move(left));
  }

  void end_batch(Loop& loop) {
    leave_all(loop);
    const int commands = std::exchange(loop.batch, {}).commands;
    done_ += commands;
    loop.busy_until_ns += int64_t{1000} * setup_.socket_us * commands / kDepth;
    loop.state = State::kGathers;
  }

  const Setup setup_;
  std::vector<Shard> shards_;
  std::vector<Loop> loops_;
  std::mt19937_64 random_{1};
  int64_t done_ = 0;
};

[[noreturn]] void fail_with_usage() {
  fputs(
      "usage: cores_model uniform|zipf|hot READ_KEYS WRITE_PERCENT THREADS SHARDS READ_NS WRITE_NS "
      "HANDOVER_NS SOCKET_US\n",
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
  if (argc != 10) fail_with_usage();
  const Setup setup{.choice = argv[1],
                    .read_keys = number_in(argv[2], 1, 1000),
                    .write_percent = number_in(argv[3], 0, 100),
                    .threads = number_in(argv[4], 1, 1024),
                    .shards = number_in(argv[5], 1, 16'384),
                    .read_ns = number_in(argv[6], 1, kCostMax),
                    .write_ns = number_in(argv[7], 1, kCostMax),
                    .handover_ns = number_in(argv[8], 0, kCostMax),
                    .socket_us = number_in(argv[9], 0, 1000)};
  if (setup.choice != "uniform" && setup.choice != "zipf" && setup.choice != "hot")
    fail_with_usage();
  printf("%.0f\n", Model(setup).commands_per_second());
}
