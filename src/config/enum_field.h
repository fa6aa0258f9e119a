// For rows of options that are a C++ enum.
#pragma once

#include <type_traits>
#include <utility>

#include "config/option_table.h"

namespace cobnut {

template <auto kMember>
constexpr EnumField enum_field() {
  using Enum = std::remove_cvref_t<decltype(std::declval<Options>().*kMember)>;
  return {[](const Options& o) { return static_cast<int>(o.*kMember); },
          [](Options& o, int value) { o.*kMember = static_cast<Enum>(value); }};
}

}  // namespace cobnut
