#include "replication/master/backlog.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <optional>
#include <random>
#include <string>

#include "base/log.h"
#include "config/options.h"

namespace cobnut::replication {
namespace {

constexpr uint64_t kBlock = Backlog::kBlockBytes;

struct Directory {
  Directory() { REQUIRE(mkdtemp(name) != nullptr); }
  ~Directory() { rmdir(name); }  // fails, and shows, if a file was left
  char name[32] = "/tmp/cobnut_backlog_XXXXXX";
};

// Byte i of a history.
char byte_at(uint64_t i) { return static_cast<char>(i * 7 + i / 251); }

void grow(Backlog& backlog, uint64_t bytes) {
  std::string text(bytes, '\0');
  for (uint64_t i = 0; i < bytes; i++) text[i] = byte_at(backlog.end() + i);
  backlog.append(text);
}

// Reads so many bytes, or what there is. Returns whether they were right.
bool read(Backlog::Reader& reader, uint64_t bytes) {
  iovec pieces[3];
  while (bytes > 0 && reader.left() > 0) {
    REQUIRE(reader.next(pieces) > 0);
    const size_t size = std::min<uint64_t>(pieces[0].iov_len, bytes);
    const Bytes text(static_cast<const char*>(pieces[0].iov_base), size);
    for (size_t i = 0; i < size; i++) {
      if (text[i] != byte_at(reader.at() + i)) return false;
    }
    reader.advance(size);
    bytes -= size;
  }
  return true;
}

TEST_CASE("backlog: keeps as many bytes as it was told to") {
  Backlog backlog({.size = 3000}, 500);
  CHECK(backlog.has(500));
  CHECK(!backlog.has(501));
  grow(backlog, 2000);
  CHECK(backlog.begin() == 500);
  grow(backlog, 2000);
  CHECK(backlog.end() == 4500);
  CHECK(backlog.begin() == 1500);
  Backlog::Reader reader(backlog, 1500);
  CHECK(read(reader, 3000));
  CHECK(reader.left() == 0);
  backlog.set_limits({.size = 10});
  CHECK(backlog.begin() == 4490);
}

TEST_CASE("backlog: bytes that a replica has not got are kept, and others are not") {
  Backlog backlog({.size = kBlock});
  std::optional<Backlog::Reader> slow(std::in_place, backlog, 0);
  for (int i = 0; i < 20; i++) grow(backlog, kBlock / 2);
  CHECK(backlog.memory() == 10 * kBlock);
  CHECK(backlog.begin() == 0);  // for others too
  iovec pieces[16];
  CHECK(slow->next(pieces) == 10);
  CHECK(read(*slow, 4 * kBlock + 5));
  CHECK(backlog.memory() == 6 * kBlock);
  CHECK(read(*slow, UINT64_MAX));
  CHECK(slow->left() == 0);
  CHECK(backlog.memory() <= 2 * kBlock);
  CHECK(backlog.begin() == 9 * kBlock);
  slow.reset();
}

TEST_CASE("backlog: a replica that is too far behind is given up") {
  constexpr uint64_t kMemoryMax = 20 * kBlock;
  Backlog backlog({.size = kBlock, .memory_max = kMemoryMax});
  Backlog::Reader slow(backlog, 0), quick(backlog, 0);
  const std::string text(kBlock, 'x');
  while (backlog.end() <= kMemoryMax) {
    backlog.append(text);
    quick.advance(quick.left());
    REQUIRE(backlog.memory() <= kMemoryMax);
  }
  CHECK(slow.is_lost());
  CHECK(!quick.is_lost());
  CHECK(backlog.memory() <= 3 * kBlock);
  backlog.restart(77);
  CHECK(quick.is_lost());
  CHECK(backlog.begin() == 77);
  CHECK(backlog.end() == 77);
}

TEST_CASE("backlog: readers wait for what is not to be shown yet") {
  Backlog backlog({.size = kBlock});
  grow(backlog, 1000);
  Backlog::Reader reader(backlog, 0);
  backlog.set_read_limit(300);
  CHECK(reader.left() == 300);
  CHECK(reader.behind() == 1000);
  CHECK(read(reader, 1000));
  CHECK(reader.at() == 300);
  backlog.set_read_limit(200);
  CHECK(reader.left() == 0);
  backlog.set_read_limit(UINT64_MAX);
  CHECK(reader.left() == 700);
}

TEST_CASE("backlog: a small container lowers the default limits, and none that was set") {
  Options options;
  options.maxmemory = 96 * kBlock;
  const auto limits_in = [&](uint64_t blocks) {
    return Backlog::Limits::of(options, options.maxmemory, blocks * kBlock);
  };
  CHECK(limits_in(128).memory_usual == 2 * kBlock);
  CHECK(limits_in(128).memory_max == 4 * kBlock);
  CHECK(limits_in(1024).memory_max == 256 * kBlock);
  options.repl_backlog_size = 10 * kBlock;
  options.output_limit_replica = {.hard = 200 << 20};
  CHECK(limits_in(128).memory_usual == 11 * kBlock);
  CHECK(limits_in(128).memory_max == 200 * kBlock);
}

TEST_CASE("backlog: what a slow replica needs is in a file, until it has got it") {
  const Directory directory;
  Backlog backlog({.size = kBlock}, 0, directory.name);
  Backlog::Reader slow(backlog, 0);
  grow(backlog, 40 * kBlock + 5);
  CHECK(backlog.memory() <= Backlog::kMemoryBytes + kBlock);
  CHECK(backlog.file().bytes() >= 24 * kBlock);
  CHECK(backlog.file().free_disk() < UINT64_MAX);
  CHECK(read(slow, 20 * kBlock));
  CHECK(backlog.file().bytes() < 10 * kBlock);
  CHECK(read(slow, UINT64_MAX));
  CHECK(slow.left() == 0);
  CHECK(backlog.file().bytes() == 0);
  CHECK(backlog.memory() <= 2 * kBlock);
}

TEST_CASE("backlog: where the disk takes nothing, memory does; a full one gives up the slowest") {
  log::set_level(log::Level::kNothing);
  {
    Backlog backlog({.size = kBlock}, 0, "/nonexistent");
    Backlog::Reader slow(backlog, 0);
    grow(backlog, 30 * kBlock);
    CHECK(backlog.memory() == 30 * kBlock);
    CHECK(read(slow, UINT64_MAX));
  }
  const Directory directory;
  Backlog backlog({.size = kBlock}, 0, directory.name);
  Backlog::Reader slow(backlog, 0);
  grow(backlog, 10 * kBlock);
  backlog.spare_disk(UINT64_MAX);
  CHECK(!slow.is_lost());  // it is in memory
  grow(backlog, 10 * kBlock);
  backlog.spare_disk(0);
  CHECK(!slow.is_lost());
  backlog.spare_disk(UINT64_MAX);
  CHECK(slow.is_lost());
  CHECK(backlog.file().bytes() == 0);
  log::set_level(log::Level::kNotice);
}

TEST_CASE("backlog: the file has a limit, and memory takes the rest up to its own") {
  const Directory directory;
  Backlog backlog({.size = kBlock, .memory_max = 3 * kBlock, .file_max = 4 * kBlock}, 0,
                  directory.name);
  Backlog::Reader slow(backlog, 0);
  grow(backlog, 7 * kBlock);
  CHECK(backlog.memory() == 3 * kBlock);
  CHECK(backlog.file().bytes() == 4 * kBlock);
  CHECK(!slow.is_lost());
  grow(backlog, 1);
  CHECK(slow.is_lost());
  CHECK(backlog.file().bytes() == 0);
}

TEST_CASE("backlog: no limit is lower than its size") {
  Backlog backlog({.size = 5 * kBlock, .memory_max = 1000});
  Backlog::Reader slow(backlog, 0);
  grow(backlog, 5 * kBlock + 1);
  CHECK(!slow.is_lost());
  grow(backlog, kBlock);
  CHECK(slow.is_lost());
}

TEST_CASE("backlog: memory may be above the soft limit for some time") {
  Backlog backlog({.size = kBlock, .memory_soft_max = 2 * kBlock, .soft_ms = 1000});
  Backlog::Reader slow(backlog, 0);
  grow(backlog, 3 * kBlock);
  backlog.tick(0);
  CHECK(read(slow, 2 * kBlock));
  backlog.tick(900);  // it has caught up, so the time begins anew
  grow(backlog, 3 * kBlock);
  backlog.tick(1000);
  backlog.tick(2000);
  CHECK(!slow.is_lost());
  backlog.tick(2001);
  CHECK(slow.is_lost());
}

TEST_CASE("backlog: random readers get all bytes in order") {
  std::mt19937_64 random(1);
  const Directory directory;
  Backlog backlog({.size = kBlock / 2}, 12345, directory.name);
  std::optional<Backlog::Reader> readers[3];
  for (int i = 0; i < 3000; i++) {
    grow(backlog, random() % 60000);
    std::optional<Backlog::Reader>& reader = readers[random() % 3];
    if (!reader || random() % 200 == 0) {
      reader.reset();
      const uint64_t there = backlog.end() - backlog.begin();
      reader.emplace(backlog, backlog.begin() + random() % (there + 1));
    }
    if (random() % 10 == 0) REQUIRE(read(*reader, random() % 3000000));
  }
}

}  // namespace
}  // namespace cobnut::replication
