#include "persist/snapshot/aof_dialect.h"

#include <algorithm>

#include "base/text.h"

namespace cobnut {
namespace {

using AofRequest = std::vector<std::string>;
using Requests = std::vector<AofRequest>;

bool is(Bytes word, Bytes name) { return equal_ignore_case(word, name); }

// A comparison with the old value was true on the master, so it is left out. It could fail here:
// the bytes of a HyperLogLog may differ, and Redis accepts NX or XX after a comparison.
std::optional<Requests> set_in_known_words(std::span<const Bytes> words) {
  const auto compares = [](Bytes word) {
    return is(word, "ifeq") || is(word, "ifne") || is(word, "ifdeq") || is(word, "ifdne");
  };
  if (words.size() <= 3 || std::ranges::none_of(words.subspan(3), compares)) return std::nullopt;
  AofRequest request(words.begin(), words.begin() + 3);
  for (size_t i = 3; i < words.size(); i++) {
    if (compares(words[i])) {
      i++;
    } else {
      request.emplace_back(words[i]);
    }
  }
  return Requests{std::move(request)};
}

}  // namespace

std::optional<std::vector<std::vector<std::string>>> in_known_words(std::span<const Bytes> words) {
  if (is(words[0], "set")) return set_in_known_words(words);
  // They tell how far a slot migration is, and change no key.
  if (is(words[0], "cluster") && words.size() > 1 &&
      (is(words[1], "setslot") || is(words[1], "syncslots")))
    return Requests{};
  return std::nullopt;
}

}  // namespace cobnut
