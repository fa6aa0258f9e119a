#include "search_service/cluster/response.h"

#include <charconv>
#include <utility>

#include "base/bytes.h"
#include "search/budget.h"

namespace cobnut::search_service {

std::optional<Response> read_response(std::string& received) {
  using enum Response::Kind;
  constexpr size_t kLineBytesMax = 4096;
  constexpr char kUnexpected[] = "it has sent an unexpected reply";

  const size_t line_size = Bytes(received).substr(0, kLineBytesMax).find("\r\n");
  if (line_size == Bytes::npos && received.size() < kLineBytesMax) return std::nullopt;
  const char type = received[0];
  if (line_size == Bytes::npos || (type != '$' && type != '+' && type != '-'))
    return Response{kLost, kUnexpected};

  size_t first = 1, size = line_size - 1;
  if (type == '$') {
    const auto [end, error] = std::from_chars(&received[1], &received[line_size], size);
    if (error != std::errc() || end != &received[line_size] || size > search::Budget::kBytesMax)
      return Response{kLost, kUnexpected};
    first = line_size + 2;
  }
  if (received.size() < first + size + 2) return std::nullopt;
  if (Bytes(received).substr(first + size) != "\r\n") return Response{kLost, kUnexpected};
  received.erase(0, first).resize(size);
  return Response{type == '-' ? kError : kString, std::exchange(received, {})};
}

}  // namespace cobnut::search_service
