#include "tier/tier.h"

#include <doctest/doctest.h>

#include <deque>
#include <string>
#include <thread>

#include "tier/testing/test_disk.h"
#include "tier/value_record.h"

namespace cobnut::tier {
namespace {

std::string value_of(size_t number, size_t bytes = 500) {
  std::string value = std::to_string(number);
  value.resize(bytes, static_cast<char>('a' + number % 26));
  return value;
}

struct Group final : LoadGroup {
  void on_ended() override { has_ended.store(true); }
  std::atomic<bool> has_ended{false};
};

struct Rig : FakeTier {
  explicit Rig(size_t segments = 32) : FakeTier(segments) {}

  // As EntryStore does.
  std::optional<Stub> try_put(Bytes value, Lane lane = Lane::kDemoted) const {
    const std::optional<SegmentWriter::Appended> appended = tier->writer.append(lane, "key", value);
    if (!appended) return std::nullopt;
    tier->segments.add_stub(appended->stub);
    return appended->stub;
  }
  // Adds values to `stubs`. All but the last two are on the disk then.
  void put(size_t count) {
    for (; count > 0; count--, await_writes()) REQUIRE(put_next());
  }
  bool put_next() {
    const std::optional<Stub> stub = try_put(value_of(stubs.size()));
    if (stub) stubs.push_back(*stub);
    return stub.has_value();
  }
  std::string read(size_t number) const {
    const LoadPointer load = tier->read_in_place(stubs[number]);
    return std::string(load->has_value() ? load->value() : error_of(load->fault()));
  }
  void check_all() const {
    for (size_t i = 0; i < stubs.size(); i++) REQUIRE(read(i) == value_of(i));
  }
  std::shared_ptr<Group> begin(DiskReader& its, size_t first, size_t count,
                               size_t limit = 1 << 30) const {
    auto group = std::make_shared<Group>();
    for (size_t i = first; i < first + count; i++) group->add(tier->loads.join(stubs[i]));
    its.add(group, limit);
    its.submit();
    return group;
  }
  static void finish(DiskReader& its, const Group& group) {
    for (; !group.has_ended.load(); its.submit()) its.reap();
  }

  std::vector<Stub> stubs;  // 32 fill a segment
  std::unique_ptr<DiskReader> reader = std::move(*tier->open_reader(true));
};

TEST_CASE("stub: 13 bytes hold the largest address and value") {
  const Stub stub{kFileBytesMax - kRecordAlignment, 4 << 20, 0xfedcba98, 1024, 255, false};
  const Stub back = Stub::unpack(stub.pack().data(), 1024);
  CHECK((back.address == stub.address && back.value_bytes == stub.value_bytes));
  CHECK((back.checksum == stub.checksum && back.round == 255 && !back.is_embstr));
  CHECK(back.record_bytes() == (4 << 20) + 1024 + 16);
}

TEST_CASE("tier: values of each size come back from the buffer and from the disk") {
  Rig rig(64);
  for (size_t bytes = 1; bytes <= rig.tier->geometry.value_bytes_max(); bytes += 13) {
    rig.stubs.push_back(*rig.try_put(value_of(bytes, bytes)));
    CHECK(rig.read(rig.stubs.size() - 1) == value_of(bytes, bytes));
    rig.await_writes();
  }
  CHECK(rig.tier->stats.reads == 0);
  for (size_t i = 0; i < rig.stubs.size(); i++)
    CHECK(rig.read(i) == value_of(1 + 13 * i, 1 + 13 * i));
  CHECK(rig.tier->stats.reads == rig.stubs.size() - 1);
  CHECK(rig.tier->loads.memory_bytes() == 0);
}

TEST_CASE("tier: a segment is free when its last stub has gone and its last read has ended") {
  Rig rig;
  rig.put(40);
  const auto group = rig.begin(*rig.reader, 3, 1);
  for (size_t i = 0; i < 32; i++) rig.tier->segments.remove_stub(rig.stubs[i]);
  CHECK(rig.tier->segments.free_count() == 30);
  rig.put(64);
  Rig::finish(*rig.reader, *group);
  CHECK(group->loads()[0]->value() == value_of(3));
  CHECK(rig.tier->segments.free_count() == 29);
  CHECK(rig.tier->segments.live_bytes() == 72 * 512);
}

TEST_CASE(
    "tier: a kept load keeps no segment, and is not found for the next record at its address") {
  Rig rig;
  rig.put(40);
  const LoadPointer ended = rig.tier->read_in_place(rig.stubs[3]);
  const LoadPointer freed = rig.tier->loads.join(rig.stubs[4]);
  const LoadPointer reused = rig.tier->loads.join(rig.stubs[5]);
  for (size_t i = 0; i < 32; i++) rig.tier->segments.remove_stub(rig.stubs[i]);
  rig.tier->read({&freed, 1});
  CHECK(freed->fault() == Fault::kGone);

  // Equal checksums put both loads into one stripe of the table.
  rig.put(27);
  const Stub twin = *rig.try_put(value_of(3));
  REQUIRE(twin.address == rig.stubs[3].address);
  CHECK(rig.tier->loads.join(twin) != ended);
  rig.put(10);
  rig.tier->read({&reused, 1});
  CHECK(reused->fault() == Fault::kGone);
  CHECK(rig.tier->stats.read_errors == 0);
}

TEST_CASE("tier: the collector gets the emptiest or the oldest segment, unless it is put off") {
  Rig rig;
  Segments& segments = rig.tier->segments;
  rig.put(100);
  CHECK((!segments.emptiest() && !segments.oldest_with(3)));
  for (const size_t i : {0UL, 1UL, 40UL, 41UL, 42UL}) segments.remove_stub(rig.stubs[i]);
  const Pin emptiest = segments.emptiest();
  CHECK(emptiest.address() == rig.stubs[32].address);
  segments.add_tags(0, 1);
  segments.add_tags(emptiest.address(), 3);
  CHECK(segments.oldest_with(3).address() == 0);
  CHECK(segments.oldest_with(2).address() == emptiest.address());
  CHECK(segments.take_tags(0, 3) == 1);
  CHECK(segments.oldest_with(1).address() == emptiest.address());
  for (int times = 0; times < 7; times++) segments.put_off(emptiest);
  CHECK(segments.emptiest().address() == 0);
  CHECK(!segments.oldest_with(3));

  std::string bytes;
  REQUIRE(rig.tier->read_segment(emptiest, bytes) == Fault::kNone);
  const auto records = parse_segment(bytes, emptiest.address(), rig.tier->geometry.page_bytes());
  REQUIRE(records.size() == 32);
  CHECK((records[31].address == rig.stubs[63].address && records[31].value == value_of(63)));
}

TEST_CASE("tier: it is full at 90 %, and keeps two segments for the collector") {
  Rig large(100), small(8);
  for (Rig* rig : {&large, &small}) {
    while (rig->put_next()) rig->await_writes();
  }
  CHECK(large.stubs.size() / 32 == 90);
  CHECK(large.tier->writer.room() == Room::kNo);
  CHECK(small.tier->segments.free_count() == 2);
  CHECK(small.tier->writer.room() == Room::kSoon);
  CHECK(small.try_put("copy", Lane::kCopied).has_value());
  small.tier->settings.timeout_ms.store(1);
  CHECK(!small.tier->writer.await_room());
  for (Rig* rig : {&large, &small}) {
    for (size_t i = 0; i < 64; i++) rig->tier->segments.remove_stub(rig->stubs[i]);
    CHECK(rig->put_next());
  }
}

TEST_CASE("tier: two loops share the reads of the same values") {
  Rig rig;
  rig.put(400);
  const std::unique_ptr<DiskReader> other = std::move(*rig.tier->open_reader(true));
  const auto first = rig.begin(*rig.reader, 0, 300), second = rig.begin(*other, 290, 10);
  CHECK(!second->has_ended.load());
  Rig::finish(*rig.reader, *first);
  CHECK(second->has_ended.load());
  for (size_t i = 0; i < 300; i++) CHECK(rig.read(i) == value_of(i));
  CHECK((rig.tier->stats.reads == 300 && rig.tier->stats.reads_in_place == 0));

  const auto third = rig.begin(*rig.reader, 350, 1);
  CHECK(rig.read(350) == value_of(350));  // it does not wait for the loop
  CHECK(!third->has_ended.load());
}

TEST_CASE("tier: groups share a limit, and keep their order") {
  Rig rig;
  rig.put(40);
  const size_t limit = 4 * rig.tier->loads.join(rig.stubs[0])->weight();
  std::deque<std::shared_ptr<Group>> groups = {rig.begin(*rig.reader, 0, 3, limit),
                                               rig.begin(*rig.reader, 10, 9, limit),
                                               rig.begin(*rig.reader, 30, 1, limit)};
  for (const uint64_t reads : {3UL, 12UL, 13UL}) {
    Rig::finish(*rig.reader, *groups.front());
    CHECK(rig.tier->loads.memory_bytes() == 512 * groups.front()->loads().size());
    CHECK(rig.tier->stats.reads == reads);
    groups.pop_front();
  }
  CHECK(rig.reader->next_submit_ms() == INT64_MAX);
}

TEST_CASE("tier: a failed read, a flipped bit and a lost write give no wrong byte") {
  const std::string damaged(error_of(Fault::kDamaged));
  Rig rig;
  rig.put(10);
  rig.disk->reads_to_fail.store(1);
  CHECK(rig.read(0) == value_of(0));
  rig.disk->reads_to_fail.store(2);
  const LoadPointer failed = rig.tier->read_in_place(rig.stubs[0]);
  CHECK(failed->fault() == Fault::kFailed);
  CHECK(rig.read(0) == value_of(0));
  rig.disk->flip_bit(rig.stubs[1].address + 300);
  CHECK(rig.read(1) == damaged);
  rig.disk->drops_writes.store(true);
  rig.put(10);
  CHECK(rig.read(12) == damaged);
  CHECK(rig.tier->stats.read_errors == 7);
}

TEST_CASE("tier: a value is lost only if its place keeps failing on a drive that works") {
  Rig rig;
  rig.put(100);
  ReadErrors& errors = rig.tier->read_errors;
  const Extent bad{.address = 0}, beside{.address = 512}, elsewhere{.address = 16 << 10};
  const Extent witness = rig.tier->writer.last_write();
  rig.tier->settings.timeout_ms.store(0);
  CHECK(errors.judge(bad, EIO) == Fault::kFailed);
  errors.examine(witness, [](const Extent&) { return true; });
  CHECK(errors.judge(bad, EIO) == Fault::kFailed);
  errors.examine(witness, [](const Extent& extent) { return extent.address != 0; });
  CHECK(errors.judge(bad, EIO) == Fault::kDamaged);
  CHECK(errors.judge(beside, EIO) == Fault::kDamaged);
  CHECK(errors.judge(elsewhere, EIO) == Fault::kFailed);

  errors.examine(witness, [](const Extent&) { return false; });
  CHECK(errors.drive_is_away());
  for (const int error : {EIO, 0}) CHECK(errors.judge(bad, error) == Fault::kFailed);
  while (errors.drive_is_away()) rig.tier->probe();
  CHECK(errors.judge(elsewhere, EIO) == Fault::kFailed);
}

TEST_CASE("tier: between two probes, only a few wrong checksums count as lost values") {
  Rig rig;
  rig.disk->drops_writes.store(true);
  rig.put(32);
  rig.disk->drops_writes.store(false);
  rig.put(10);
  const auto count_lost = [&] {
    size_t lost = 0;
    for (size_t i = 0; i < 30; i++) lost += rig.read(i) == error_of(Fault::kDamaged);
    return lost;
  };
  CHECK(count_lost() == ReadErrors::kManyErrors - 1);
  rig.tier->probe();
  CHECK(count_lost() == ReadErrors::kManyErrors - 1);  // the timeout has not passed
}

TEST_CASE("tier: after a timeout reads fail at once, until a probe succeeds") {
  Rig rig;
  rig.put(300);
  rig.tier->settings.timeout_ms.store(1);
  rig.disk->hangs_reads.store(true);
  const auto group = rig.begin(*rig.reader, 0, 200);
  Rig::finish(*rig.reader, *group);
  for (const LoadPointer& load : group->loads()) CHECK(load->fault() == Fault::kTimeout);
  rig.tier->probe();
  rig.tier->settings.timeout_ms.store(Rig::kNeverMs);
  CHECK(rig.read(250) == "TIER timeout");
  CHECK(rig.read(299) == value_of(299));  // from its buffer
  rig.disk->hangs_reads.store(false);
  rig.tier->probe();
  rig.check_all();
}

TEST_CASE("tier: a read or a write does not time out because the process was suspended") {
  Rig rig;
  rig.put(40);
  rig.disk->hangs_reads.store(true);
  rig.disk->hangs_writes.store(true);
  while (rig.put_next()) {
  }
  rig.tier->settings.timeout_ms.store(50);
  const auto group = rig.begin(*rig.reader, 0, 8);
  // Nobody looks at those until a later read of another reader has timed out.
  const std::unique_ptr<DiskReader> other = std::move(*rig.tier->open_reader(true));
  const auto later = rig.begin(*other, 8, 1);
  Rig::finish(*other, *later);
  CHECK(later->loads()[0]->fault() == Fault::kTimeout);
  CHECK(!rig.tier->writer.is_failing());
  // The reads stay overdue, but get a grace that a busy machine cannot use up.
  rig.tier->settings.timeout_ms.store(Rig::kNeverMs);
  rig.reader->submit();
  rig.disk->hangs_reads.store(false);
  rig.disk->hangs_writes.store(false);
  Rig::finish(*rig.reader, *group);
  for (const LoadPointer& load : group->loads()) CHECK(load->has_value());
}

TEST_CASE("tier: values stay in their buffers while writes hang or fail") {
  for (const bool hangs : {true, false}) {
    Rig rig;
    std::atomic<bool>& fault = hangs ? rig.disk->hangs_writes : rig.disk->fails_writes;
    fault.store(true);
    while (rig.put_next()) {
    }
    CHECK(rig.tier->writer.room() == Room::kSoon);
    rig.tier->settings.timeout_ms.store(1);
    CHECK(!rig.tier->writer.await_room());
    CHECK(rig.tier->writer.memory_bytes() <= rig.tier->geometry.buffered_bytes_max());
    rig.check_all();
    CHECK(rig.tier->stats.reads == 0);
    rig.tier->settings.timeout_ms.store(Rig::kNeverMs);
    fault.store(false);
    rig.await_writes();
    rig.put(10);
    rig.check_all();
  }
}

TEST_CASE("tier: threads append, read and free at once, while segments are reused") {
  Rig rig;
  rig.put(32);
  std::atomic<int> wrong{0};
  const auto work = [&](size_t seed) {
    const std::unique_ptr<DiskReader> reader = std::move(*rig.tier->open_reader(true));
    std::deque<std::pair<Stub, std::string>> own;
    for (size_t i = 0; i < 600; i++) {
      const std::string value = value_of(seed + i, 1 + (seed + i) * 37 % 2000);
      std::optional<Stub> stub;
      while (!(stub = rig.try_put(value))) rig.tier->writer.await_room();
      own.emplace_back(*stub, value);
      if (own.size() < 6) continue;
      const auto shared = rig.begin(*reader, i % 30, 2);
      wrong += rig.read(i % 30) != value_of(i % 30);
      wrong += rig.tier->read_in_place(own.front().first)->value() != own.front().second;
      Rig::finish(*reader, *shared);
      rig.tier->segments.remove_stub(own.front().first);
      own.pop_front();
    }
  };
  std::thread a(work, 0), b(work, 1000), c(work, 2000);
  for (std::thread* thread : {&a, &b, &c}) thread->join();
  CHECK(wrong.load() == 0);
  CHECK(rig.tier->segments.freed_count() > 32);
}

}  // namespace
}  // namespace cobnut::tier
