// No path harms the parser or the walk, and a match is the value to which its places lead.
#include "types/json/path/path.h"
#include "types/json/path/pattern_syntax.h"
#include "types/json/testing/test_json.h"

using namespace cobnut;
using namespace cobnut::json;

namespace {

void try_path(Bytes text) {
  static const std::string document =
      packed(R"json({"a":[1,2.5,"a",{"a":{"a":[]},"b":"(a|b)*"},[null,true]],"b":{"a":1}})json");
  Work work;
  const Path path = parse_path(text, work);
  const Matches matches = select(path, Node(document.data()), work);
  ASSERT(!path.is_singular || matches.size() <= 1);
  for (const Location* location : matches) {
    for (; location->parent != nullptr; location = location->parent) {
      const Node around = location->parent->value;
      const auto found = around.is(Kind::kArray) ? work.element(around, location->index)
                                                 : work.member(around, location->name());
      ASSERT(found && found->value.begin() == location->value.begin());
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr Bytes kWords[] = {".a", ".b", "..*", "[",   "]", "?",       "@",      "$",      "1",
                              "-",  ":",  ",",   "'a'", "'", "\\",      "==",     "<",      "=~",
                              "&&", "||", "!",   "(",   ")", "length(", "count(", "match(", " "};
  const Bytes input(reinterpret_cast<const char*>(data), size);
  try_path(input);
  constexpr Bytes kOfPatterns[] = {"\\", "w", "p", "x", "Q", "E", "[", "]",      ":",
                                   "^",  "(", ")", "{", "}", ",", "1", "{1001}", "\xc3"};
  translate_pattern(FilterExpression::Kind::kPattern, spelled(input.substr(0, 12), kOfPatterns),
                    zones_of("ë"));
  for (const Bytes part : {input, input.substr(0, 2), input.substr(0, 3), input.substr(0, 6)}) {
    for (const char* before : {"$..[", "$..[?@", "$..[?1=="})
      try_path(before + spelled(part, kWords) + "]");
  }
  return 0;
}
