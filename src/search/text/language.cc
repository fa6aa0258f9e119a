#include "search/text/language.h"

#include <iterator>

#include "base/text.h"

namespace cobnut::search {
namespace {

// Redis and libstemmer have the same names.
constexpr const char* kNames[] = {
    "english", "arabic",  "armenian",   "basque",  "catalan",   "danish",     "dutch",
    "finnish", "french",  "german",     "greek",   "hindi",     "hungarian",  "indonesian",
    "irish",   "italian", "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
    "russian", "serbian", "spanish",    "swedish", "tamil",     "turkish",    "yiddish"};
static_assert(std::size(kNames) == kLanguages);

}  // namespace

std::optional<Language> find_language(Bytes name) {
  for (size_t i = 0; i < kLanguages; ++i) {
    if (equal_ignore_case(name, kNames[i])) return static_cast<Language>(i);
  }
  return std::nullopt;
}

const char* name_of(Language language) { return kNames[static_cast<size_t>(language)]; }

}  // namespace cobnut::search
