#include "rdb/ambiguous_stream.h"

#include <doctest/doctest.h>

#include <initializer_list>
#include <string>

#include "rdb/testing/test_packs.h"
#include "rdb/writer.h"

namespace cobnut::rdb {
namespace {

// A stream without groups. Its only entry has the id 0-`sequence`, and its last id is 9-0.
std::string body_of_one_entry(size_t text_bytes, int sequence, uint64_t deleted_ms,
                              uint64_t added) {
  Writer out(LongTexts::kPlain);
  out.type(ValueType::kStreamListpacks2);
  out.length(1);
  out.text(std::string(16, '\0'));
  out.text(listpack_of({"1", "0", "1", "f", "0", "2", "0", std::to_string(sequence),
                        std::string(text_bytes, 't'), "4"}));
  for (const uint64_t number :
       std::initializer_list<uint64_t>{1, 9, 0, 0, 0, deleted_ms, 0, added, 0})
    out.length(number);
  return out.take();
}

std::string rebuilding_of(Bytes body) {
  std::string steps;
  const bool is_rebuilt = rebuild_stream(
      "key", body, [&](Bytes rest) { steps += is_ambiguous_stream(rest) ? "whole;" : "empty;"; },
      [&](std::span<const Bytes> argv) {
        for (const Bytes word : argv) steps.append(" ").append(word.substr(0, 12));
        steps += ";";
      });
  CHECK(is_rebuilt == !steps.empty());
  return steps;
}

TEST_CASE("ambiguous stream: commands add the entries and set the counters") {
  CHECK(!is_ambiguous_stream(body_of_one_entry(16379, 1, 5, 7)));
  CHECK(is_ambiguous_stream(body_of_one_entry(16378, 1, 5, 7)));
  CHECK(rebuilding_of(body_of_one_entry(16378, 1, 5, 7)) ==
        "empty; XADD key 0-1 f tttttttttttt; XSETID key 9-0 ENTRIESADDED 7 MAXDELETEDID 5-0;");
}

TEST_CASE("ambiguous stream: a forged one gets no commands that would be refused") {
  CHECK(rebuilding_of(body_of_one_entry(16378, 0, 5, 7)).empty());
  CHECK(rebuilding_of(body_of_one_entry(16378, 1, 10, 7)).empty());
  CHECK(rebuilding_of(body_of_one_entry(16378, 1, 5, 0)).empty());
  CHECK(rebuilding_of(body_of_one_entry(16378, 1, 5, UINT64_MAX)).empty());
}

}  // namespace
}  // namespace cobnut::rdb
