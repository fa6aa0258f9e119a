#include "base/fiber.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

namespace cobnut {
namespace {

TEST_CASE("fiber: yields where it stands, also below other calls") {
  std::string steps;
  Fiber fiber([&] {
    const std::string kept = "local";
    for (int i = 0; i < 3; i++) {
      steps += std::to_string(i);
      [&] { Fiber::yield(); }();
    }
    steps += kept;
  });
  CHECK_FALSE(Fiber::is_current());
  for (int i = 0; i < 3; i++) {
    CHECK_FALSE(fiber.resume());
    steps += '.';
  }
  CHECK(fiber.resume());
  CHECK(steps == "0.1.2.local");
}

TEST_CASE("fiber: many at once, and again") {
  for (int round = 0; round < 3; round++) {
    int ended = 0;
    std::vector<std::unique_ptr<Fiber>> fibers;
    for (int i = 0; i < 20; i++) {
      fibers.push_back(std::make_unique<Fiber>([&ended, i] {
        for (int yields = 0; yields < i; yields++) Fiber::yield();
        ended++;
      }));
    }
    for (int i = 0; i < 20; i++) {
      for (auto& fiber : fibers)
        if (fiber != nullptr && fiber->resume()) fiber.reset();
    }
    CHECK(ended == 20);
  }
}

}  // namespace
}  // namespace cobnut
