#include "types/listpack/backlen.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "types/listpack/testing/test_storage.h"

namespace cobnut::listpack {
namespace {

std::string wide_pack_of(const std::vector<std::string>& texts) {
  StringStorage pack;
  REQUIRE(create(pack, Nothing()));
  for (const std::string& text : texts) REQUIRE(append(pack, Element(Bytes(text))));
  return pack.bytes;
}

std::string converted(Bytes pack, Backlen width) {
  std::string scratch;
  return std::string(with_backlen(pack, width, &scratch));
}

TEST_CASE("backlen: only texts of the critical sizes have two forms") {
  for (const size_t critical : {size_t{16378}, size_t{2097146}}) {
    for (const size_t size : {critical - 1, critical, critical + 1}) {
      const std::string text(size, 't');
      const std::string wide = wide_pack_of({text, "-70000", std::string(99, 'm'), text});
      const std::string narrow = converted(wide, Backlen::kNarrow);
      CHECK(has_ambiguous_entry(wide) == (size == critical));
      CHECK(wide.size() - narrow.size() == (size == critical ? 2 : 0));
      CHECK(View(narrow).bytes() == narrow.size());
      CHECK((converted(narrow, Backlen::kWide) == wide));
      CHECK((converted(wide, Backlen::kWide) == wide));
    }
  }
  const std::string alone = wide_pack_of({std::string(16378, 't')});
  CHECK(alone.ends_with(Bytes("t\x00\xff\xff\xff", 5)));
  CHECK(converted(alone, Backlen::kNarrow).ends_with("t\x7f\xff\xff"));
  CHECK((converted(converted(alone, Backlen::kNarrow), Backlen::kWide) == alone));
}

TEST_CASE("backlen: a text that holds an ambiguous entry is not changed") {
  const std::string outer = wide_pack_of({wide_pack_of({std::string(16378, 't')}), "a"});
  CHECK(!has_ambiguous_entry(outer));
  CHECK((converted(outer, Backlen::kNarrow) == outer));
}

TEST_CASE("backlen: a damaged listpack is valid afterwards only if it was a narrow one") {
  const std::string text(16378, 't');
  const std::string narrow = converted(wide_pack_of({"a", text, "b", text}), Backlen::kNarrow);
  std::vector<size_t> outside_texts;
  for (size_t at = 0; at < narrow.size(); at++)
    if (narrow[at] != 't') outside_texts.push_back(at);
  std::minstd_rand random(1);
  for (int round = 0; round < 2000; round++) {
    std::string damaged = narrow;
    damaged[outside_texts[random() % outside_texts.size()]] = static_cast<char>(random());
    if (round % 4 == 0) {
      damaged.resize(damaged.size() - random() % 8);
      internal::write_header(damaged.data(), damaged.size(), kCountUnknown);
    }
    const std::string wide = converted(damaged, Backlen::kWide);
    if (valid(wide)) REQUIRE((converted(wide, Backlen::kNarrow) == damaged));
  }
}

TEST_CASE("backlen: the width of a server follows from its version") {
  for (const Bytes version : {"", "x", "8", "7.0.15", "8.6.3"})
    CHECK(backlen_of_redis(version) == Backlen::kWide);
  for (const Bytes version : {"8.8.0", "8.10.1", "10.0.0"})
    CHECK(backlen_of_redis(version) == Backlen::kNarrow);
  for (const Bytes version : {"8.1.1", "9.0.3", "9.2.2", "9.10.0"})
    CHECK(backlen_of_valkey(version) == Backlen::kWide);
  CHECK(backlen_of_valkey("9.1.2") == Backlen::kNarrow);
}

}  // namespace
}  // namespace cobnut::listpack
