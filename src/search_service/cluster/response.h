// What has come of a request to another node. Any thread, no state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace cobnut::search_service {

struct Response {
  enum class Kind : uint8_t {
    kString,  // a simple string or a bulk string
    kError,   // an error reply, without its "-"
    kLost,    // there is no reply, and `text` says why
  };

  Kind kind = Kind::kLost;
  std::string text = {};
};

// Takes the one reply that `received` must hold. Nothing: it needs more bytes.
std::optional<Response> read_response(std::string& received);

}  // namespace cobnut::search_service
