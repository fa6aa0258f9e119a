#include "tests/support/samples.h"

#include <algorithm>
#include <functional>
#include <random>

namespace cobnut::test {
namespace {

std::string text_of(size_t bytes, bool compressible) {
  std::minstd_rand random(static_cast<unsigned>(bytes) + 1);
  std::string text(bytes, '\0');
  for (char& byte : text) byte = static_cast<char>(compressible ? 'a' + random() % 2 : random());
  return text;
}

const Strings kIntegers = {"0",
                           "1",
                           "-1",
                           "12",
                           "13",
                           "127",
                           "128",
                           "-128",
                           "-129",
                           "4095",
                           "-4096",
                           "4096",
                           "32767",
                           "32768",
                           "-32769",
                           "8388607",
                           "8388608",
                           "-8388609",
                           "010",
                           "-0",
                           "2147483647",
                           "2147483648",
                           "-2147483649",
                           "9223372036854775807",
                           "-9223372036854775808",
                           "9223372036854775808"};

std::string member_of(size_t i, size_t bytes) {
  std::string text = "m" + std::to_string(i) + "-";
  text.resize(std::max(bytes, text.size()), 'x');
  return text;
}

// One command that names `count` elements, each by the words of `element`.
Sample built(const std::string& name, Strings command, size_t count,
             const std::function<Strings(size_t)>& element) {
  Sample sample{name + " of " + std::to_string(count), {}};
  constexpr size_t kPerCommand = 1000;
  const Strings head = command;
  for (size_t i = 0; i < count; i++) {
    for (const std::string& arg : element(i)) command.push_back(arg);
    if ((i + 1) % kPerCommand != 0 && i + 1 < count) continue;
    sample.commands.push_back(command);
    command = head;
  }
  return sample;
}

}  // namespace

void add_strings(std::vector<Sample>& samples) {
  for (const std::string& integer : kIntegers)
    samples.push_back({"string " + integer, {{"SET", "k", integer}}});
  for (const size_t bytes : {0, 1, 20, 21, 44, 45, 63, 64, 2048, 2049, 16383, 16384, 300'000}) {
    for (const bool compressible : {false, true}) {
      samples.push_back({"string of " + std::to_string(bytes) + (compressible ? " c" : ""),
                         {{"SET", "k", text_of(bytes, compressible)}}});
    }
  }
}

void add_sets(std::vector<Sample>& samples) {
  for (const std::string& integer : kIntegers)
    samples.push_back({"set of " + integer, {{"SADD", "k", "7", integer}}});
  for (const size_t count : {1, 2, 127, 128, 129, 511, 512, 513, 20'000}) {
    samples.push_back(built("set of integers", {"SADD", "k"}, count, [](size_t i) {
      return Strings{std::to_string(static_cast<int64_t>(i * 1'000'003) - 5'000'000)};
    }));
    samples.push_back(built("set of texts", {"SADD", "k"}, count,
                            [](size_t i) { return Strings{member_of(i, 12)}; }));
    samples.push_back(built("mixed set", {"SADD", "k"}, count, [](size_t i) {
      return Strings{i % 2 ? std::to_string(i) : member_of(i, 3)};
    }));
  }
  for (const size_t bytes : {0, 63, 64, 65, 255, 256, 257, 100'000}) {
    samples.push_back({"set with a text of " + std::to_string(bytes),
                       {{"SADD", "k", "a", text_of(bytes, false), text_of(bytes, true)}}});
  }
}

void add_lists(std::vector<Sample>& samples) {
  Sample integers{"list of integers", {{"RPUSH", "k"}}};
  for (const std::string& integer : kIntegers) integers.commands[0].push_back(integer);
  samples.push_back(integers);
  for (const size_t count : {1, 2, 128, 1000, 20'000}) {
    for (const size_t bytes : {1, 12, 100}) {
      samples.push_back(built("list of texts of " + std::to_string(bytes), {"RPUSH", "k"}, count,
                              [&](size_t i) { return Strings{member_of(i, bytes)}; }));
    }
  }
  for (const size_t bytes : {0, 63, 64, 4095, 4096, 8191, 8192, 8193, 100'000}) {
    samples.push_back({"list with a text of " + std::to_string(bytes),
                       {{"RPUSH", "k", "a", text_of(bytes, false), text_of(bytes, true), "b"}}});
  }
}

void add_zsets(std::vector<Sample>& samples) {
  for (const std::string score :
       {"0", "-0", "1.5", "inf", "-inf", "5e-324", "1.7976931348623157e308", "0.1",
        "9007199254740993", "-3.0000000000000004"})
    samples.push_back(
        {"sorted set with " + score, {{"ZADD", "k", "1", "a", score, "b", "3", "7"}}});
  for (const size_t count : {1, 2, 127, 128, 129, 20'000}) {
    samples.push_back(built("sorted set", {"ZADD", "k"}, count, [](size_t i) {
      return Strings{std::to_string(static_cast<int>(i * 7919 % 1000)) + (i % 2 ? ".25" : ""),
                     member_of(i, 12)};
    }));
    samples.push_back(built("sorted set of integers", {"ZADD", "k"}, count, [](size_t i) {
      return Strings{std::to_string(i), std::to_string(i * 100)};
    }));
  }
  for (const size_t bytes : {0, 63, 64, 65, 255, 256, 257, 100'000}) {
    samples.push_back({"sorted set with a member of " + std::to_string(bytes),
                       {{"ZADD", "k", "1", text_of(bytes, false), "2", "other"}}});
  }
}

void add_hashes(std::vector<Sample>& samples) {
  for (const std::string& integer : kIntegers)
    samples.push_back({"hash of " + integer, {{"HSET", "k", integer, integer, "f", integer}}});
  for (const size_t count : {1, 2, 511, 512, 513, 20'000}) {
    samples.push_back(built("hash", {"HSET", "k"}, count, [](size_t i) {
      return Strings{"f" + std::to_string(i), std::to_string(i * i)};
    }));
  }
  for (const size_t bytes : {0, 63, 64, 65, 255, 256, 257, 100'000}) {
    samples.push_back({"hash with a field of " + std::to_string(bytes),
                       {{"HSET", "k", text_of(bytes, false), "v", "g", "w"}}});
    samples.push_back({"hash with a value of " + std::to_string(bytes),
                       {{"HSET", "k", "f", text_of(bytes, false), "g", text_of(bytes, true)}}});
  }
}

void add_streams(std::vector<Sample>& samples) {
  samples.push_back({"empty stream", {{"XGROUP", "CREATE", "k", "g", "$", "MKSTREAM"}}});
  for (const size_t count : {1, 2, 99, 100, 101, 5000}) {
    Sample sample{"stream of " + std::to_string(count), {}};
    for (size_t i = 0; i < count; i++) {
      const std::string id = std::to_string(1'000'000 + i / 3) + "-" + std::to_string(1 + i % 3);
      Strings argv = {"XADD", "k", id, "a", std::to_string(i), "b", text_of(i % 40, false)};
      if (i % 7 == 3) argv.insert(argv.end(), {"another", "field"});
      sample.commands.push_back(argv);
    }
    samples.push_back(sample);
    sample.name += " with groups";
    const auto add = [&](const Strings& argv) { sample.commands.push_back(argv); };
    add({"XGROUP", "CREATE", "k", "from the start", "0"});
    add({"XGROUP", "CREATE", "k", "from the end", "$", "ENTRIESREAD", std::to_string(count)});
    add({"XGROUP", "CREATECONSUMER", "k", "from the end", "idle"});
    add({"XREADGROUP", "GROUP", "from the start", "alice", "COUNT", "60", "STREAMS", "k", ">"});
    add({"XREADGROUP", "GROUP", "from the start", "bob", "COUNT", "70", "STREAMS", "k", ">"});
    add({"XACK", "k", "from the start", "1000000-1", "1000001-2", "1000003-3"});
    add({"XDEL", "k", "1000000-2", "1000002-1"});
    samples.push_back(sample);
  }
}

}  // namespace cobnut::test
