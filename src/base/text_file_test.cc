#include "base/text_file.h"

#include <doctest/doctest.h>

using namespace cobnut;
using namespace std::string_view_literals;

TEST_CASE("a text file loses one byte order mark, and no other byte") {
  for (const Bytes text : {""sv, "a\r\n"sv, "gr\xf6\xdf"sv, "a\0\xff"sv, "\xff\xfe!"sv}) {
    CHECK(*decode_text_file(text) == text);
    CHECK(*decode_text_file(std::string(kByteOrderMark).append(text)) == text);
  }
  CHECK(*decode_text_file("\xef\xbb\xbf\xef\xbb\xbf") == kByteOrderMark);
}

TEST_CASE("a text file in UTF-16 becomes UTF-8, or is refused") {
  CHECK(*decode_text_file("\xff\xfep\0\xf6\0\xac\x20"sv) == "p\u00f6\u20ac");
  CHECK(*decode_text_file("\xfe\xff\0p\0\xf6\x20\xac"sv) == "p\u00f6\u20ac");
  CHECK(*decode_text_file("\xff\xfe") == "");
  CHECK(decode_text_file("\xff\xfep\0\x3c\xd8\x30\xdf"sv).error() ==
        "is written in UTF-16: save it as UTF-8");
}
