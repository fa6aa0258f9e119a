#include "persist/snapshot/aof_dialect.h"

#include <algorithm>

#include "base/text.h"

namespace cobnut {
namespace {

using AofRequest = std::vector<std::string>;
using Requests = std::vector<AofRequest>;

bool is(Bytes arg, Bytes name) { return equal_ignore_case(arg, name); }

// A comparison with the old value was true on the master, so it is left out. It could fail here:
// the bytes of a HyperLogLog may differ, and Redis accepts NX or XX after a comparison.
std::optional<Requests> translate_set(std::span<const Bytes> argv) {
  const auto compares = [](Bytes arg) {
    return is(arg, "ifeq") || is(arg, "ifne") || is(arg, "ifdeq") || is(arg, "ifdne");
  };
  if (argv.size() <= 3 || std::ranges::none_of(argv.subspan(3), compares)) return std::nullopt;
  AofRequest request(argv.begin(), argv.begin() + 3);
  for (size_t i = 3; i < argv.size(); i++) {
    if (compares(argv[i])) {
      i++;
    } else {
      request.emplace_back(argv[i]);
    }
  }
  return Requests{std::move(request)};
}

}  // namespace

std::optional<std::vector<std::vector<std::string>>> translate_request(
    std::span<const Bytes> argv) {
  if (is(argv[0], "set")) return translate_set(argv);
  // They tell how far a slot migration is, and change no key.
  if (is(argv[0], "cluster") && argv.size() > 1 &&
      (is(argv[1], "setslot") || is(argv[1], "syncslots")))
    return Requests{};
  return std::nullopt;
}

}  // namespace cobnut
