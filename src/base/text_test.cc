#include "base/text.h"

#include <doctest/doctest.h>

using namespace cobnut;

TEST_CASE("globs") {
  struct Case {
    const char* pattern;
    const char* text;
    bool matches;
  };
  for (const Case& c : {Case{"h?llo", "hello", true},
                        {"h?llo", "hllo", false},
                        {"h*llo", "heeeello", true},
                        {"h*llo", "hllo", true},
                        {"h[ae]llo", "hallo", true},
                        {"h[ae]llo", "hillo", false},
                        {"h[^e]llo", "hallo", true},
                        {"h[^e]llo", "hello", false},
                        {"h[a-b]llo", "hbllo", true},
                        {"h[b-a]llo", "hallo", true},
                        {"a\\*", "a*", true},
                        {"a\\*", "ab", false},
                        {"*", "x", true},
                        {"**", "x", true},
                        {"a*", "a", true},
                        {"a**", "a", true},
                        {"*a", "ba", true},
                        {"*a*b*c", "xaxbxc", true},
                        {"*a*b*c", "xaxbx", false},
                        {"[abc", "c", true},
                        {"[", "[", false},
                        {"[]", "]", false},
                        {"[^]", "x", true},
                        {"a[", "a", false},
                        {"\\", "\\", true},
                        {"[\\]]", "]", true},
                        {"[a-]", "-", false},
                        {"[a-]", "`", true},
                        {"*ab", "aab", true},
                        {"*ab", "aba", false},
                        {"a*b", "a", false},
                        {"a*b", "acc", false},
                        {"ab", "abc", false},
                        {"abc", "ab", false},
                        {"*\\?", "a?", true},
                        {"", "", true},
                        {"", "x", false},
                        {"*", "", false},
                        {"GE[Tx", "GET", true}}) {
    CAPTURE(c.pattern);
    CAPTURE(c.text);
    CHECK(glob_match(c.pattern, c.text) == c.matches);
  }
  CHECK(glob_match("H[A-C]*", "hbX", true));
  CHECK(glob_match("h*x", "HbX", true));
  CHECK_FALSE(glob_match("H[A-C]*", "hbX"));
  CHECK(glob_match(Bytes("\0*", 2), Bytes("\0x", 2)));
}

TEST_CASE("a glob full of stars is not exponential") {
  std::string pattern;
  for (int i = 0; i < 200; ++i) pattern += "a*";
  pattern += "b";
  CHECK_FALSE(glob_match(pattern, std::string(20000, 'a')));
}

TEST_CASE("text in quotes") {
  std::string out = "x ";
  append_quoted(out, Bytes("a\n\r\t\a\b\"\\\0\x7f\xff~ ", 13));
  CHECK(out == "x \"a\\n\\r\\t\\a\\b\\\"\\\\\\x00\\x7f\\xff~ \"");
  out.clear();
  append_quoted(out, "");
  CHECK(out == "\"\"");
}

TEST_CASE("ASCII case") {
  CHECK(equal_ignore_case("KeepTTL", "keepttl"));
  CHECK_FALSE(equal_ignore_case("a", "ab"));
  CHECK_FALSE(equal_ignore_case("@", "`"));
  CHECK(to_lower("GeT[Z]") == "get[z]");
  CHECK(to_upper("get{z}") == "GET{Z}");
}

TEST_CASE("text for people shows what a terminal would obey or hide") {
  CHECK(printable("caf\xc3\xa9 \xe2\x82\xac \"a\\b\"") == "caf\xc3\xa9 \xe2\x82\xac \"a\\b\"");
  CHECK(printable(Bytes("a\x1b[2J\n\r\t\0\x7f", 10)) == "a\\x1b[2J\\n\\r\\t\\x00\\x7f");
  CHECK(printable("\xc2\x9b"
                  "1m\xe2\x80\x8b\xe2\x80\xae\xef\xbb\xbf\xc2\xa0") ==
        "\\u009b1m\\u200b\\u202e\\ufeff\\u00a0");
  CHECK(printable("\xff\xc0\x80\xed\xa0\x80\xe2\x82") ==
        "\\xff\\xc0\\x80\\xed\\xa0\\x80\\xe2\\x82");
  CHECK(printable("abcdef", 3) == "abc...");
  CHECK(is_utf8("caf\xc3\xa9"));
  CHECK(!is_utf8("caf\xe9"));
  CHECK(printable("abc", 3) == "abc");
  CHECK(printable("\xf0\x9f\x8c\xb0") == "\xf0\x9f\x8c\xb0");
}

TEST_CASE("the beginning of a glob ends at its first wildcard") {
  const auto parts_of = [](Bytes pattern) {
    const GlobPrefix beginning = glob_prefix(pattern);
    return beginning.literal + "|" + std::string(beginning.rest);
  };
  CHECK(parts_of("") == "|");
  CHECK(parts_of("user:*") == "user:|*");
  CHECK(parts_of("a?b*") == "a|?b*");
  CHECK(parts_of("a[bc]*") == "a|[bc]*");
  CHECK(parts_of("a\\*\\\\b*") == "a*\\b|*");
  CHECK(parts_of("a\\") == "a\\|");
}

TEST_CASE("take_until removes one part and its separator") {
  Bytes text = "a,;b";
  CHECK(take_until(text, ',') == "a");
  CHECK(take_until(text, ",;") == "");
  CHECK(text == "b");
  CHECK(take_until(text, ',') == "b");
  CHECK(take_until(text, ',') == "");
  CHECK(text.empty());
}

TEST_CASE("split_parts keeps empty parts, and split_words leaves them out") {
  using Texts = std::vector<std::string>;
  CHECK((split_parts(",a,,b", ',') == Texts{"", "a", "", "b"}));
  CHECK((split_parts("a,,", ',') == Texts{"a", ""}));
  CHECK(split_parts("", ',').empty());
  CHECK((split_words(" a \tb\nc ") == Texts{"a", "b\nc"}));
  CHECK((split_words("a, b", " ,") == Texts{"a", "b"}));
  CHECK(split_words(" \t").empty());
  CHECK(split_words<Bytes>(Bytes("a\0b", 3), " ").size() == 1);
}

TEST_CASE("join separates empty texts too") {
  CHECK(join(std::vector<Bytes>{}, ", ") == "");
  CHECK(join(std::vector<Bytes>{"", "a", ""}, ", ") == ", a, ");
  CHECK(join(std::vector{1, 2}, "+", [](int n) { return std::to_string(n); }) == "1+2");
}

TEST_CASE("percent_decoded decodes each escape once, and keeps all else") {
  CHECK(percent_decoded("p%40ss%2f%2F+%fF") == "p@ss//+\xff");
  CHECK(percent_decoded("%2540") == "%40");
  CHECK(percent_decoded("%%41") == "%A");
  CHECK(percent_decoded("%00") == Bytes("\0", 1));
  for (const Bytes kept : {"", "%", "%4", "%4g", "%-1", "%+1", "% 1"})
    CHECK(percent_decoded(kept) == kept);
}
