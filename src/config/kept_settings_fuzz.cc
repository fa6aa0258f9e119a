// No text may crash the reader of kept settings, and what it takes must survive being written.
#include <string>

#include "base/assert.h"
#include "base/sha1.h"
#include "base/text.h"
#include "config/kept_settings.h"

using namespace cobnut;

// Random bytes never spell a line or a checksum, so most of them stand for a piece of a line.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr const char* kPieces[] = {"option timeout 1 -- none 5\n",
                                     "user a 2 l- edited\n",
                                     "map a* 3 -f none ",
                                     "\"ttl 5m\"\n",
                                     "option ",
                                     "\"",
                                     "7 ",
                                     "checksum ",
                                     "\n"};
  std::string text = size % 8 == 0 ? "cobnut-settings 1 " : "cobnut-settings 1 1 2 3\n";
  for (size_t i = 0; i < size; i++) {
    const size_t piece = data[i] % (std::size(kPieces) + 1);
    text +=
        piece < std::size(kPieces) ? kPieces[piece] : std::string(1, static_cast<char>(data[i]));
  }
  static_cast<void>(KeptSettings::of(text));
  Result<KeptSettings> kept = KeptSettings::of(text + "checksum " + hex_digits(sha1(text)) + "\n");
  if (!kept.ok()) return 0;
  ASSERT(*KeptSettings::of(kept->text()) == *kept);
  Options options;
  for (const auto& [name, entry] : kept->entries)
    static_cast<void>(set_value(options, name, entry.value));
  return 0;
}
