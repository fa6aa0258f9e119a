// Times as MySQL spells them, without a zone. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace cobnut::store_program {

constexpr size_t kWholeSecondsBytes = sizeof("2030-01-31 12:00:00") - 1;

// The whole seconds of a time in the server's own spelling. nullopt: the text is anything else.
std::optional<int64_t> calendar_seconds(const std::string& text);

}  // namespace cobnut::store_program
