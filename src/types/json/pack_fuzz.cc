// What is packed prints as a text that packs to the same bytes. The slow check of a text agrees
// with simdjson. The old spellings of its numbers change no value.
#include "types/json/spellings.h"
#include "types/json/testing/test_json.h"
#include "types/json/text_check.h"

using namespace cobnut;
using namespace cobnut::json;

namespace {

void check_round_trip(Buffer& out) {
  const Node value(out.data());
  ASSERT_EQ(value.size(), out.size());
  ASSERT(packed(text_of(value)) == out.bytes());
}

void try_text(Bytes text) {
  Buffer out;
  const bool is_packed = pack(text, {}, out).ok();
  ASSERT_EQ(is_packed, check_text(text, kDepthMax).ok());
  const Spellings spellings(text);
  if (!is_packed) return;
  check_round_trip(out);
  ASSERT(packed(spellings.restore(text_of(Node(out.data())))) == out.bytes());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr Bytes kWords[] = {"[",          "]",  "{\"a\":", ",\"a\":", "}",    ",",
                              "\"",         "\\", "ud83d",   "ude00",   "0",    "1",
                              "9999999999", "-",  ".",       "e",       "null", "{}"};
  constexpr Bytes kMembers[] = {R"("a":1.50,)", R"("\u0061":15e-1,)", R"("b\"1.0":[-0,1E2,100.0],)",
                                R"("c":{"a":1.5},)", R"("d":123456789012345678901,)"};
  const Bytes input(reinterpret_cast<const char*>(data), size);
  for (const Bytes part : {input, input.substr(0, 3), input.substr(0, 5), input.substr(0, 9)}) {
    try_text(part);
    try_text(spelled(part, kWords));
    try_text("{" + spelled(part, kMembers) + R"("z":0})");
    if (Buffer out; pack_cbor(part, {}, out)) check_round_trip(out);
  }
  return 0;
}
