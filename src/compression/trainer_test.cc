#include "compression/trainer.h"

#include <doctest/doctest.h>

#include "compression/testing/test_records.h"

namespace cobnut::compression {
namespace {

constexpr uint32_t kSample = 64;

struct Pupil {
  Pupil() { trainer.set_sample_values(kSample); }

  // Returns how many values the sample took.
  template <typename Value>
  uint32_t teach(Value value) {
    uint32_t count = 0;
    while (trainer.wants_values()) trainer.offer(value(count++));
    trainer.train();
    return count;
  }
  uint32_t teach_shape(uint32_t shape) {
    return teach([&](uint32_t number) { return testing::record_of_shape(number, shape); });
  }
  void report_window(uint64_t percent, uint64_t keys = 0) {
    trainer.report(trainer.generation(), {kSample, 10'000, 100 * percent}, keys);
  }

  Trainer trainer{1};
};

TEST_CASE("a worse ratio leads to another dictionary, once a 16th of the keys is new") {
  Pupil pupil;
  CHECK(pupil.teach_shape(0) == kSample);
  const Model first = pupil.trainer.model();
  CHECK(first.share < 0.2);
  pupil.report_window(1);
  CHECK(!pupil.trainer.wants_values());
  pupil.report_window(60, 16 * 3 * kSample);
  CHECK(!pupil.trainer.wants_values());
  pupil.report_window(60, 16 * 3 * kSample);
  CHECK(pupil.teach_shape(1) == kSample);
  CHECK(pupil.trainer.model().dictionary != first.dictionary);
  CHECK(pupil.trainer.model().keeps(*first.dictionary));
}

TEST_CASE("a dictionary that is no better is dropped, and the same ratio asks for no other") {
  Pupil pupil;
  pupil.teach_shape(0);
  pupil.report_window(60);
  CHECK(pupil.teach_shape(0) == kSample);
  CHECK(pupil.trainer.generation() == 1);
  CHECK(count_dictionaries(1) == 1);
  pupil.report_window(60);
  CHECK(!pupil.trainer.wants_values());
}

TEST_CASE("the fourth dictionary retires the first, and a fifth waits until that is freed") {
  Pupil pupil;
  std::vector<DictionaryPointer> in_use;
  for (uint32_t shape = 0; shape < Trainer::kDictionariesMax; shape++) {
    CHECK(pupil.teach_shape(shape) == kSample);
    in_use.push_back(pupil.trainer.model().dictionary);
    pupil.report_window(60);
  }
  CHECK(!pupil.trainer.model().keeps(*in_use[0]));
  CHECK(pupil.trainer.model().keeps(*in_use[1]));
  CHECK(!pupil.trainer.wants_values());
  in_use[0] = nullptr;
  pupil.report_window(60);
  CHECK(pupil.trainer.wants_values());
}

TEST_CASE("random bytes make a map incompressible, and a small sample of text ends that") {
  Pupil pupil;
  const auto noise = [](uint32_t number) { return testing::noise(number, 500); };
  CHECK(pupil.teach(noise) == kSample);
  CHECK(pupil.teach(noise) == kSample / 32);
  CHECK(pupil.trainer.is_incompressible());
  CHECK(count_dictionaries(1) == 0);
  CHECK(pupil.teach_shape(0) == kSample / 32);
  CHECK(!pupil.trainer.is_incompressible());
  CHECK(pupil.teach_shape(0) == kSample);
  CHECK(count_dictionaries(1) == 1);
}

TEST_CASE("a sample has at most 2 MiB, and a few long values fill it") {
  for (const size_t bytes : {size_t{5000}, kValueBytesMax}) {
    Trainer trainer(1);
    trainer.set_sample_values(30'000);
    size_t count = 0;
    for (; !trainer.is_due(); count++) trainer.offer(std::string(bytes, 'x'));
    CHECK(trainer.sample_bytes() <= 2 << 20);
    CHECK(count * bytes <= 4 << 20);
  }
}

}  // namespace
}  // namespace cobnut::compression
