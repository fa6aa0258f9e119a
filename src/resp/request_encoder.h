// Writes a request as a client sends it: an array of bulk strings. Arguments may hold any bytes.
#pragma once

#include <span>
#include <string>

#include "base/bytes.h"

namespace cobnut {

// `arguments`: a range of Bytes or of strings, the command's name first.
template <typename Arguments>
void append_request(std::string& to, const Arguments& arguments) {
  to.append("*").append(std::to_string(arguments.size())).append("\r\n");
  for (const Bytes argument : arguments) {
    to.append("$").append(std::to_string(argument.size())).append("\r\n");
    to.append(argument).append("\r\n");
  }
}

inline std::string encode_request(std::span<const Bytes> arguments) {
  std::string text;
  append_request(text, arguments);
  return text;
}

inline std::string encode_request(std::span<const std::string> arguments) {
  std::string text;
  append_request(text, arguments);
  return text;
}

}  // namespace cobnut
