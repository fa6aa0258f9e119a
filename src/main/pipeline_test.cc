// A pipeline means the same as its commands one by one (testing/pipeline_twins.h).
// COBNUT_SEQUENCES=1000000 runs that many sequences, and COBNUT_SEED=7 begins with that one.
#include <doctest/doctest.h>

#include <array>
#include <bit>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <random>

#include "main/testing/pipeline_twins.h"

namespace cobnut::testing {
namespace {

uint64_t pipeline_setting(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

// They suffice for the longest sequences.
std::array<uint8_t, 2048> choices_of_seed(uint64_t seed) {
  std::array<uint64_t, 256> words{};
  std::ranges::generate(words, std::mt19937_64(seed));
  return std::bit_cast<std::array<uint8_t, 2048>>(words);
}

// Prints the running sequence if it crashes the process, and then lets doctest handle the signal.
class SequenceOnCrash {
 public:
  SequenceOnCrash() {
    struct sigaction action = {};
    action.sa_handler = print;
    for (const int number : kSignals) sigaction(number, &action, &earlier_[number]);
  }
  ~SequenceOnCrash() { restore(); }

  static inline uint64_t seed = 0;
  static inline const PipelineCase* running = nullptr;

 private:
  static constexpr int kSignals[] = {SIGSEGV, SIGABRT, SIGTERM};

  static void restore() {
    for (const int number : kSignals) sigaction(number, &earlier_[number], nullptr);
  }
  static void print(int number) {
    restore();
    if (running != nullptr) {
      fprintf(stderr, "COBNUT_SEED=%s %s", std::to_string(seed).c_str(),
              describe_case(*running).c_str());
    }
    raise(number);
  }

  static inline struct sigaction earlier_[NSIG] = {};
};

TEST_CASE("pipeline: random sequences have the same effect in one piece and one by one") {
  constexpr int kFailuresShown = 5;
  const uint64_t first = pipeline_setting("COBNUT_SEED", 1);
  const uint64_t end = first + pipeline_setting("COBNUT_SEQUENCES", 12'000);
  const TwinProcess process;
  const SequenceOnCrash on_crash;
  const RequestGenerator generator;
  for (uint64_t offset = 0; offset < std::size(kTwinSetups); offset++) {
    const TwinSetup& setup = kTwinSetups[(first + offset) % std::size(kTwinSetups)];
    INFO("threads=", setup.threads, " has_acl=", setup.has_acl, " is_full=", setup.is_full);
    PipelineTwins twins(setup);
    int failures = 0;
    for (uint64_t seed = first + offset; seed < end && failures < kFailuresShown;
         seed += std::size(kTwinSetups)) {
      const auto bytes = choices_of_seed(seed);
      Choices choices(bytes);
      const PipelineCase tried(generator, choices);
      SequenceOnCrash::seed = seed;
      SequenceOnCrash::running = &tried;
      const std::string failure = twins.failure_of(tried);
      SequenceOnCrash::running = nullptr;
      CHECK_MESSAGE(failure.empty(), "COBNUT_SEED=", seed, " ", failure);
      failures += !failure.empty();
    }
  }
}

TEST_CASE("pipeline: a mode of the client stays out of shards that a script has not locked") {
  const TwinProcess process;
  PipelineTwins twins(kTwinSetups[0]);
  Choices none({});
  PipelineCase tried(RequestGenerator(), none);
  for (const Bytes call : {"fcall|a|0|spublish|a|1", "fcall|a|0|migrate|host|1|s|0|1"}) {
    for (const Bytes mode : {"client|no-touch|on", "client|import-source|on"}) {
      tried.requests = {words_in("config|set|import-mode|yes"), words_in(mode), words_in(call)};
      CHECK(twins.failure_of(tried) == "");
    }
  }
}

TEST_CASE("pipeline: a write without valid keys waits for a pause, and WAITAOF for a replica") {
  const TwinProcess process;
  PipelineTwins twins(kTwinSetups[1]);
  Choices none({});
  PipelineCase tried(RequestGenerator(), none);
  for (const Bytes last : {"lmpop|left|l|LEFT", "zmpop|0|z|MIN", "waitaof|0|1|0"}) {
    tried.requests = {words_in("client|pause|100000000|WRITE"), words_in("get|s"), words_in(last)};
    CHECK(twins.failure_of(tried) == "");
  }
}

}  // namespace
}  // namespace cobnut::testing
