// No text may crash the reader of seeds, and each seed that it takes can be dialed.
#include "base/assert.h"
#include "config/seeds.h"

using namespace cobnut;

// Random bytes never spell a seed, so most of them stand for a piece of one.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr const char* kPieces[] = {"a:1 ", "a", "[::1]", "[", "]", ":", "7", "65535", "@", ","};
  std::string text;
  for (size_t i = 0; i < size; i++) {
    const size_t piece = data[i] % (std::size(kPieces) + 1);
    text +=
        piece < std::size(kPieces) ? kPieces[piece] : std::string(1, static_cast<char>(data[i]));
  }
  Result<std::vector<Seed>> seeds = read_seeds(text);
  if (!seeds.ok()) return 0;
  ASSERT(seeds->size() <= kSeedsMax);
  for (const Seed& seed : *seeds) {
    ASSERT(!seed.host.empty() && seed.port != 0 && seed.bus_port != 0);
    ASSERT(seed.host.find_first_of(Bytes(" ,@[]\n\0", 7)) == std::string::npos);
  }
  return 0;
}
