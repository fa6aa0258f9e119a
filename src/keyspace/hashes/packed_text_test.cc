#include "keyspace/hashes/packed_text.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace cobnut {

TEST_CASE("a packed text reads back at each border of its encoding") {
  std::vector<std::string> texts = {
      "-0", "007", "1.5", "9223372036854775808", "\xff", to_text(INT64_MAX), to_text(INT64_MIN)};
  for (const size_t size : {0, 1, 63, 64, 255, 256, 2047, 2048, 70'000})
    texts.emplace_back(size, 'x');
  for (int bits = 0; bits < 63; bits++) {
    const int64_t power = int64_t{1} << bits;
    for (const int64_t near : {power - 1, power, -power, -power - 1})
      texts.push_back(to_text(near));
  }
  for (const std::string& text : texts) {
    CAPTURE(text.substr(0, 30));
    const TextOrInteger parsed = TextOrInteger::parse(text);
    std::vector<char> packed(packed_text::size_of(parsed));
    CHECK(packed.size() <= parsed.bytes.size() + packed_text::kHeadBytesMax);
    REQUIRE(packed_text::write(packed.data(), parsed) - packed.data() == std::ssize(packed));
    CHECK(packed_text::skip(packed.data()) - packed.data() == std::ssize(packed));
    CHECK(packed_text::byte_at(packed.data()) < packed_text::kCodesEnd);
    CHECK(packed.back() == packed_text::last_byte_of(parsed));
    CHECK(packed_text::equals(packed.data(), parsed));
    CHECK(!packed_text::equals(packed.data(), TextOrInteger::parse(text + "0")));
    char digits[kIntTextMax];
    CHECK(std::string(packed_text::read(packed.data()).text(digits)) == text);
  }
}

}  // namespace cobnut
