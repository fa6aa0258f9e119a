// The languages that have a stemmer.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace cobnut::search {

enum class Language : uint8_t { kEnglish };  // find_language() gives the other values
constexpr size_t kLanguages = 28;

std::optional<Language> find_language(Bytes name);  // in any case
const char* name_of(Language language);             // in lower case

}  // namespace cobnut::search
