// No bytes from a store may crash the reader of its stream, and the items do not depend on how the
// bytes arrive.
#include <algorithm>
#include <iterator>
#include <string>

#include "base/assert.h"
#include "store/follow/change_reader.h"

using namespace cobnut;
using namespace cobnut::store;

// Turns most input bytes into fragments of RESP3 pushes, because random bytes would never form one.
static std::string pushes_of(Bytes input) {
  constexpr Bytes kPieces[] = {">2\r\n$10\r\ninvalidate\r\n",
                               ">2\r\n",
                               ">0\r\n",
                               "*0\r\n",
                               "*1\r\n",
                               "*2\r\n",
                               "*-1\r\n",
                               "_\r\n",
                               "$1\r\nx\r\n",
                               "%1\r\n",
                               "+PONG\r\n",
                               "-ERR\r\n",
                               "%4294967296\r\n",
                               "$2\r\n"};
  std::string text;
  for (const char each : input.substr(0, 200)) {
    const auto byte = static_cast<uint8_t>(each);
    text += byte < 238 ? kPieces[byte % std::size(kPieces)] : Bytes(&each, 1);
  }
  return text;
}

static std::string read_in_pieces(Bytes input, size_t piece_bytes) {
  ChangeReader reader;
  std::string items;
  for (size_t begin = 0, end = 0; end < input.size();) {
    end += std::min(piece_bytes, input.size() - end);
    Bytes rest = input.substr(begin, end - begin);
    for (StreamItem item{}; (item = reader.next(&rest)).kind != StreamItem::Kind::kIncomplete;) {
      items.append(item.text) += static_cast<char>(item.kind);
      if (item.kind == StreamItem::Kind::kMalformed) return items;
    }
    begin = end - rest.size();
  }
  return items;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes raw(reinterpret_cast<const char*>(data), size);
  for (const std::string& input : {std::string(raw), pushes_of(raw)})
    ASSERT(read_in_pieces(input, SIZE_MAX) == read_in_pieces(input, 1 + size % 7));
  return 0;
}
