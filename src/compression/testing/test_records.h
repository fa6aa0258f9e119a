// For tests of compression: values that resemble each other, and values that do not.
#pragma once

#include <cstdint>
#include <random>
#include <string>

namespace cobnut::testing {

inline std::string noise(uint32_t seed, size_t bytes) {
  std::mt19937 random(seed);
  std::string text(bytes, '\0');
  for (char& byte : text) byte = static_cast<char>(random());
  return text;
}

// About 500 bytes. They shrink a little alone, and much with a dictionary of their shape.
inline std::string record_of_shape(uint32_t number, uint32_t shape = 0) {
  std::string text = noise(shape, 480) + noise(number, 20);
  for (char& byte : text) byte = static_cast<char>('a' + (byte & 15));
  return text;
}

}  // namespace cobnut::testing
