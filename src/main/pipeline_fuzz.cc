// A pipeline means the same as its commands one by one. The input makes the choices of the
// generator that pipeline_test.cc feeds from a seed.
#include <cstdio>
#include <deque>

#include "main/testing/pipeline_twins.h"

// The servers live until the exit, and LeakSanitizer does not search their pools for pointers.
// pipeline_test.cc destroys its servers, so it finds leaks.
extern "C" int skips_leak_check() __asm__("__lsan_is_turned_off");
extern "C" int skips_leak_check() { return 1; }

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace cobnut::testing;
  struct AllTwins {
    AllTwins() {
      for (const TwinSetup& setup : kTwinSetups) twins.emplace_back(setup);
    }
    TwinProcess process;
    RequestGenerator generator;
    std::deque<PipelineTwins> twins;
  };
  static auto& all = *new AllTwins;  // never destroyed, since its threads run until the exit

  Choices choices({data, size});
  PipelineTwins& twins = all.twins[choices.below(all.twins.size())];
  const std::string failure = twins.failure_of(PipelineCase(all.generator, choices));
  fputs(failure.c_str(), stderr);
  ASSERT(failure.empty());
  return 0;
}
