// The records of any bytes lie inside of them, and do not overlap. Records that were written are
// found again, up to a damaged byte.

#include <string>

#include "base/assert.h"
#include "tier/geometry.h"
#include "tier/value_record.h"

namespace cobnut::tier {
namespace {

constexpr size_t kPageBytes = 64;

std::vector<ValueRecord> parse_checked(Bytes segment) {
  std::vector<ValueRecord> records = parse_segment(segment, 0, kPageBytes);
  size_t end = 0;
  for (const ValueRecord& record : records) {
    ASSERT(record.address >= end && record.address % kRecordAlignment == 0);
    ASSERT(!record.value.empty() && record.key.size() <= kKeyBytesMax);
    ASSERT(record.value.data() == segment.data() + record.address + kRecordHeaderBytes);
    end = static_cast<size_t>(record.key.end() - segment.begin());
    ASSERT_OP(end, <=, segment.size());
  }
  return records;
}

void fuzz(Bytes input) {
  parse_checked(input);
  std::string segment;
  std::vector<ValueRecord> written;
  for (Bytes rest = input; !rest.empty(); rest.remove_prefix(written.back().value.size())) {
    const size_t choice = static_cast<uint8_t>(rest[0]);
    const ValueRecord& record = written.emplace_back(
        ValueRecord{segment.size(), rest.substr(0, choice % 7), rest.substr(0, choice % 41 + 1)});
    const size_t end =
        segment.size() + kRecordHeaderBytes + record.key.size() + record.value.size();
    segment.resize(round_up_to(choice % 4 == 0 ? kPageBytes : kRecordAlignment, end));
    write_record(&segment[record.address], record.key, record.value);
  }
  ASSERT_EQ(parse_checked(segment).size(), written.size());
  if (segment.empty()) return;
  const size_t damaged = checksum_of(input) % segment.size();
  segment[damaged] = input.back();
  const std::vector<ValueRecord> found = parse_checked(segment);
  for (size_t i = 0; i + 1 < written.size() && written[i + 1].address <= damaged; i++)
    ASSERT(i < found.size() && found[i].key == written[i].key &&
           found[i].value == written[i].value);
}

}  // namespace
}  // namespace cobnut::tier

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::tier::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
