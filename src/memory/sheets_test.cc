#include "memory/sheets.h"

#include <doctest/doctest.h>

#include <cstring>
#include <string>
#include <vector>

#include "memory/pages.h"

namespace cobnut {

TEST_CASE("free sheets are given back without harm to their neighbours, and are used again") {
  for (const size_t bytes : {size_t{2048}, PagePool::kOddSheetBytes, size_t{32768}}) {
    PagePool pages;
    Sheets& sheets = pages.sheets(bytes);
    std::vector<char*> all(kSpanBytes / bytes * 64);
    for (char*& sheet : all) sheet = static_cast<char*>(memset(sheets.allocate(), 'x', bytes));
    CHECK(pages.free_bytes() == 0);
    for (size_t i = 0; i < all.size(); i += 2) sheets.release(all[i]);
    CHECK(sheets.dirty_bytes() == all.size() / 2 * bytes);
    sheets.purge(INT64_MAX);
    CHECK(sheets.dirty_bytes() <= 512 << 10);
    const std::string content(bytes, 'x');
    for (size_t i = 1; i < all.size(); i += 2) REQUIRE(memcmp(all[i], content.data(), bytes) == 0);
    for (int tick = 0; tick < 200; tick++) pages.tick();
    CHECK(pages.pages_moved() == 0);  // huge pages would make them resident again
    for (size_t i = 0; i < all.size(); i += 2) all[i] = sheets.allocate();
    CHECK(pages.mapped_bytes() == kPageBytes);
    for (char* sheet : all) sheets.release(sheet);
    CHECK(pages.free_bytes() == kPageBytes);
  }
}

}  // namespace cobnut
