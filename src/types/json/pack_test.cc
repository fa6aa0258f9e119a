#include <doctest/doctest.h>

#include <bit>
#include <charconv>
#include <cmath>
#include <random>
#include <thread>

#include "types/json/document.h"
#include "types/json/testing/test_json.h"

namespace cobnut::json {
namespace {

using namespace std::string_literals;

TEST_CASE("json: a text comes back as it was") {
  for (const char* text : {"null",
                           "true",
                           "false",
                           "0",
                           "127",
                           "128",
                           "-1",
                           "65536",
                           "-9223372036854775808",
                           "18446744073709551615",
                           "0.0",
                           "-0.0",
                           "1.0",
                           "0.00001",
                           "1e-6",
                           "1.5e-7",
                           "1e16",
                           "1000000000000000.0",
                           "123.456",
                           "5e-324",
                           "1.7976931348623157e308",
                           "0.30000000000000004",
                           R"("")",
                           "[]",
                           "{}",
                           R"({"":[{},[],"ü"],"a\n":1})",
                           R"("a long one with \"\\\b\f\n\r\t\u0000\u001f/ inside")"})
    CHECK_EQ(reprinted(text), text);
  for (const size_t size : {63, 64, 253, 254, 255, 256, 65'532, 65'533, 65'535, 65'536}) {
    const std::string text = "[[\"" + std::string(size, 'x') + "\"],1]";
    CHECK(reprinted(text) == text);
  }
}

TEST_CASE("json: each value has one spelling") {
  CHECK_EQ(reprinted(R"( [1E2, 1.50, "\u00fc\/\ud83d\ude00"] )"), R"([100.0,1.5,"ü/😀"])");
  CHECK_EQ(reprinted("[18446744073709551616,-9223372036854775809,7]"),
           "[1.8446744073709552e19,-9.223372036854776e18,7]");
  CHECK_EQ(reprinted(R"({"a":1,"b":2,"a":[3],"c":4,"b":5})"), R"({"a":[3],"b":5,"c":4})");
  std::string many;
  for (int i = 0; i < 1000; i++) many += ",\"" + std::to_string(i) + "\":0";
  CHECK(reprinted(R"({"a":1)" + many + R"(,"a":2})") == R"({"a":2)" + many + "}");
}

TEST_CASE("json: an error names its place") {
  CHECK_EQ(reprinted(""), "EOF while parsing a value at line 1 column 1");
  CHECK_EQ(reprinted("[1,\n 2,]"), "expected value at line 2 column 4");
  CHECK_EQ(reprinted(R"({"a" 1})"), "expected `:` at line 1 column 6");
  CHECK_EQ(reprinted("{a:1}"), "key must be a string at line 1 column 2");
  CHECK_EQ(reprinted("truex"), "trailing characters at line 1 column 5");
  CHECK_EQ(reprinted("1e999"), "number out of range at line 1 column 6");
  CHECK_EQ(reprinted(R"("\ud800")"), "invalid escape at line 1 column 8");
  CHECK_EQ(reprinted("\"a\x80\""), "Couldn't parse as UTF-8 string at line 1 column 3");
  const auto nested = [](size_t depth) {
    return std::string(depth, '[') + std::string(depth, ']');
  };
  CHECK(reprinted(nested(127)) == nested(127));
  for (const size_t depth : {128, 100'000})
    CHECK_EQ(reprinted(nested(depth)), "recursion limit exceeded at line 1 column 128");
}

TEST_CASE("json: a double keeps its bits, and prints the fewest digits") {
  std::mt19937_64 random(1);
  for (int i = 0; i < 50'000; i++) {
    const Decimal written{random() >> (8 + random() % 56), static_cast<int>(random() % 40) - 30};
    const double value = i % 2 == 0 ? double_of(written) : std::bit_cast<double>(random() >> 1);
    if (!std::isfinite(value)) continue;
    char bytes[40];
    const std::string text(
        bytes, std::to_chars(bytes, std::end(bytes), value, std::chars_format::scientific).ptr);
    std::string digits = text.substr(0, text.find('e'));
    std::erase(digits, '.');
    const std::string stored = packed(text);
    REQUIRE_EQ(Node(stored.data()).real(), value);
    REQUIRE_EQ(std::to_string(decimal_of(value).digits), digits);
    REQUIRE_EQ(strtod(reprinted(text).c_str(), nullptr), value);
  }
}

TEST_CASE("json: arrays of numbers may be rounded") {
  const Bytes text = R"([[0.3,3.14159265358979,1e-30,7],[3.14159,"x"],3.14159])";
  const std::string rest = R"(,7.0],[3.14159,"x"],3.14159])";
  CHECK_EQ(reprinted(text, {.array_width = kFloat32}), "[[0.3,3.1415927,1e-30" + rest);
  CHECK_EQ(reprinted(text, {.array_width = kFloat16}), "[[0.3,3.14,0.0" + rest);
  CHECK_EQ(reprinted("[65520.0]", {.array_width = kFloat16}),
           "value out of range for the FPHA type");
}

TEST_CASE("json: rounding does not depend on how a number is spelled") {
  for (const FloatWidth width : {kFloat16, kBrainFloat, kFloat32, kFloat64})
    CHECK_EQ(reprinted(R"([[1,-2,3],[1,"x"],1])", {.array_width = width}),
             R"([[1.0,-2.0,3.0],[1,"x"],1])");
  CHECK_EQ(reprinted("[2049,0.5]", {.array_width = kFloat16}), "[2048.0,0.5]");
  for (const Bytes text : {"[70000,0.5]", "[18446744073709551615]"})
    CHECK_EQ(reprinted(text, {.array_width = kFloat16}), "value out of range for the FPHA type");
}

TEST_CASE("json: the size of a large text is estimated within a tenth") {
  std::string text = R"({"small":false,"large":[0)";
  for (int i = 0; i < 20'000; i++) text += ",[false,null," + std::to_string(i) + "]";
  text += "]}";
  CollectionHeap heap(large_allocator(AllocatorKind::kPooled));
  auto* const document = new Document(heap, Node(packed(text).data()));
  CHECK(text_of(document->root()) == text);
  CHECK(estimate_text_size(document->root()) == doctest::Approx(text.size()).epsilon(0.1));
  heap.discard(document);
}

std::string text_of_cbor(Bytes cbor) {
  Buffer out;
  return pack_cbor(cbor, {}, out) ? text_of(Node(out.data())) : "malformed";
}

TEST_CASE("json: CBOR") {
  CHECK_EQ(text_of_cbor("\xa2\x61x\x01\x61y\x83\xf4\xf5\xf6"), R"({"x":1,"y":[false,true,null]})");
  CHECK_EQ(text_of_cbor("\x82\x19\x03\xe8\x39\x03\xe7"), "[1000,-1000]");
  CHECK_EQ(text_of_cbor("\x82\xf9\x7b\xff\xfb\x3f\xf1\x99\x99\x99\x99\x99\x9a"), "[65504.0,1.1]");
  CHECK_EQ(text_of_cbor("\xd8\x40\x42\x01\xff"), "[1,255]");
  CHECK_EQ(text_of_cbor("\xd8\x4d\x44\x01\x01\xfe\xff"), "[257,-2]");
  CHECK_EQ(text_of_cbor("\xd8\x54\x42\xcd\xb4"), "[-0.300048828125]");
  CHECK_EQ(text_of_cbor("\xd8\x55\x44\x9a\x99\x99\x3e"), "[0.30000001192092896]");
  CHECK_EQ(text_of_cbor("\xda\x00\x01\x00\x00\x42\x9a\x3e"s), "[0.30078125]");
  for (const std::string& wrong :
       {"\x01\x01"s, "\x9b\xff\xff\xff\xff\xff\xff\xff\xff"s, "\xf9\x7e\x00"s, "\xa1\x01\x01"s,
        "\x61\x80"s, "\xd8\x41\x42xx"s, "\xd8\x55\x43xxx"s, std::string(128, '\x81') + "\x01"})
    CHECK_EQ(text_of_cbor(wrong), "malformed");
}

TEST_CASE("json: a name is shared once 64 keys have it, unless it looks like data") {
  const Bytes text = R"({"common":1,"id_123":2,"tab\t":3})";
  const size_t plain = packed(text).size();
  const auto size_in = [&](Position key) { return packed(text, {{true, key}}).size(); };
  for (Position i = 0; i < 1000; i++) REQUIRE_EQ(size_in(i % 63), plain);
  CHECK_EQ(size_in(63), plain - 5);
  CHECK_EQ(size_in(0), plain - 5);
  CHECK_EQ(packed(text).size(), plain);
  CHECK_EQ(reprinted(text, {{true, 0}}), std::string(text));
}

TEST_CASE("json: threads share names while others read them") {
  std::string text;
  for (int i = 0; i < 100; i++) text += ",\"of threads " + std::to_string(i) + "\":0";
  text = "{" + text.substr(1) + "}";
  int faults[4] = {};
  std::vector<std::jthread> threads;
  for (int& count : faults) {
    threads.emplace_back([&text, &count] {
      for (Position key = 0; key < 1200; key++) count += reprinted(text, {{true, key}}) != text;
    });
  }
  threads.clear();
  CHECK_EQ(std::ranges::max(faults), 0);
  CHECK_EQ(packed(text, {{true, 0}}).size(), 5 + 100 * 3);
}

}  // namespace
}  // namespace cobnut::json
