#include "persist/aof/compactor/file_choice.h"

#include <doctest/doctest.h>

#include <string>

namespace cobnut::aof {
namespace {

OlderFile older(uint32_t number, uint64_t living, uint32_t age, uint64_t bytes = 1000) {
  return {{.number = number}, bytes, living, living, age};
}

std::string chosen_of(const std::vector<OlderFile>& files, uint64_t excess) {
  std::string numbers;
  for (const FileName name : choose_files(files, excess, 1000))
    numbers += std::to_string(name.number) + " ";
  return numbers;
}

TEST_CASE("file choice: the emptiest files go first, until enough is freed") {
  const std::vector<OlderFile> files = {older(1, 500, 5), older(2, 100, 5), older(3, 300, 5)};
  CHECK(chosen_of(files, 0) == "");
  CHECK(chosen_of(files, 900) == "2 ");
  CHECK(chosen_of(files, 901) == "2 3 ");
  CHECK(chosen_of(files, 99'999) == "1 2 3 ");
}

TEST_CASE("file choice: an old file goes before an emptier one that is still dying") {
  CHECK(chosen_of({older(1, 700, 100), older(2, 400, 3)}, 1) == "1 ");
}

TEST_CASE("file choice: a file with hardly any garbage stays") {
  CHECK(chosen_of({older(1, 951, 1000), older(2, 950, 1), older(3, 1200, 1)}, 99'999) == "2 ");
}

TEST_CASE("file choice: one part of a large value makes its file as dear as the whole value") {
  std::vector<OlderFile> files = {older(1, 10, 5), older(2, 500, 5)};
  files[0].cost = 50'000;
  CHECK(chosen_of(files, 1) == "2 ");
}

TEST_CASE("file choice: a file that is too dear for the room stays, and a cheaper one goes") {
  const std::vector<OlderFile> files = {older(1, 100, 5), older(2, 600, 900), older(3, 300, 5)};
  CHECK(choose_files(files, 99'999, 1000, 99).empty());
  CHECK(choose_files(files, 99'999, 1000, 599) == std::set{files[0].name, files[2].name});
  CHECK(choose_files(files, 99'999, 1000, 700) == std::set{files[0].name, files[1].name});
}

TEST_CASE("file choice: small files are merged when there are many") {
  std::vector<OlderFile> files = {older(100, 1000, 5)};
  for (uint32_t number = 1; number <= 16; number++) files.push_back(older(number, 50, 5, 50));
  CHECK(choose_files(files, 0, 1000).empty());
  files.push_back(older(17, 50, 5, 50));
  CHECK(choose_files(files, 0, 1000).size() == 17);
}

OlderFile with_changes(uint32_t number, uint64_t living, uint64_t changed) {
  OlderFile file = older(number, living, 5);
  file.changed = changed;
  return file;
}

TEST_CASE("step: it stops at the first file whose changed values do not fit") {
  const std::vector<OlderFile> files = {with_changes(1, 100, 500), with_changes(2, 0, 900),
                                        with_changes(3, 0, 10)};
  CHECK(choose_step(files, 599).passed == 0);
  const CompactionStep step = choose_step(files, 1499);
  CHECK(step.passed == 1);
  CHECK(step.chosen == std::set{files[0].name});
  CHECK(step.cost == 600);
  CHECK(step.placed == 500);
  CHECK(step.freed == 1000);
  CHECK(choose_step(files, 1510).passed == 3);
}

TEST_CASE("step: a file without changed values never stops it, and goes only for its garbage") {
  const std::vector<OlderFile> files = {older(1, 990, 5), older(2, 900, 5), older(3, 200, 5)};
  const CompactionStep step = choose_step(files, 500);
  CHECK(step.passed == 3);
  CHECK(step.chosen == std::set{files[2].name});
}

TEST_CASE("step: it copies nothing from a file that a backup shares") {
  std::vector<OlderFile> files = {older(1, 100, 5), with_changes(2, 0, 100)};
  for (OlderFile& file : files) file.is_shared = true;
  const CompactionStep step = choose_step(files, 99'999);
  CHECK(step.passed == 1);
  CHECK(step.chosen.empty());
}

TEST_CASE("step: values that have outgrown their files pay only if the room lasts for all") {
  const std::vector<OlderFile> files = {with_changes(1, 0, 1500), with_changes(2, 0, 1500),
                                        older(3, 0, 5)};
  CHECK(choose_step(files, 1999).passed == 1);
  CHECK(files_worth_steps(files, 1999) == 0);
  CHECK(files_worth_steps(files, 2000) == 3);
  CHECK(files_worth_steps(std::vector{older(1, 0, 5), with_changes(2, 0, 1500)}, 900) == 1);
}

TEST_CASE("file size: it follows a small reserve only while the files and their marks are few") {
  constexpr uint64_t kMb = 1 << 20;
  CHECK(file_bytes_for(4 * kMb, 100 * kMb, 1024) == kMb);
  CHECK(file_bytes_for(32 * kMb, 100 * kMb, 1024) == 8 * kMb);
  CHECK(file_bytes_for(4 * kMb, 4096 * kMb, 1024) == 8 * kMb);
  CHECK(file_bytes_for(4 * kMb, 100 * kMb, kMb / 20) == 5 * kMb);
  CHECK(file_bytes_for(0, 0, 1024) == 64 << 10);
}

}  // namespace
}  // namespace cobnut::aof
