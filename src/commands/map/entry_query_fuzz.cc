// No arguments may crash the reader of MAP.FCALL's arguments. A query keeps to its limits, and of
// two texts exactly one is less, unless they are equal.
#include <iterator>
#include <vector>

#include "base/assert.h"
#include "commands/map/entry_query.h"

using namespace cobnut;

// Random bytes never make a query: most of them stand for some arguments of one.
static std::vector<Bytes> argv_of(Bytes input) {
  static const std::vector<Bytes> kPieces[] = {{"where"},
                                               {"and"},
                                               {"where", "f", "<"},
                                               {"and", "g", ">="},
                                               {"count"},
                                               {"noresult"},
                                               {"args"},
                                               {"match"},
                                               {"="},
                                               {"!="},
                                               {"1"},
                                               {"-1.5e3"},
                                               {"nan"},
                                               {"inf"},
                                               {"9223372036854775808"}};
  std::vector<Bytes> argv;
  if (input.size() % 8 != 0) argv = {"match", "*"};
  for (size_t i = 0; i < input.size(); i++) {
    const auto byte = static_cast<uint8_t>(input[i]);
    const std::vector<Bytes> piece = byte < 200 ? kPieces[byte % std::size(kPieces)]
                                                : std::vector{input.substr(i + 1, byte % 8)};
    argv.insert(argv.end(), piece.begin(), piece.end());
  }
  return argv;
}

static void check_order(Bytes a, Bytes b) {
  const bool less = FieldCondition{"f", b, true, false, false}.holds_for(a);
  const bool equal = FieldCondition{"f", b, false, true, false}.holds_for(a);
  const bool greater = FieldCondition{"f", a, true, false, false}.holds_for(b);
  ASSERT(less + equal + greater == 1);
  ASSERT(equal || a != b);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::vector<Bytes> argv = argv_of({reinterpret_cast<const char*>(data), size});
  for (size_t i = 1; i < argv.size(); i++) check_order(argv[i - 1], argv[i]);
  for (size_t count = 0; count <= std::min<size_t>(argv.size(), 300); count++) {
    Result<EntryQuery> query = read_entry_query(std::span(argv).first(count));
    if (!query.ok()) {
      ASSERT(query.error().starts_with("ERR "));
      continue;
    }
    ASSERT(query->pattern == argv[1] && query->calls_max > 0);
    ASSERT(query->conditions.size() <= EntryQuery::kConditionsMax);
    ASSERT(2 + 4 * query->conditions.size() + query->arguments.size() <= count);
  }
  return 0;
}
