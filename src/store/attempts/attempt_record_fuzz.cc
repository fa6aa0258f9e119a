// No text from a file or a master may crash the parser, and a record that it accepts survives being
// written and read again.
#include <string>

#include "base/assert.h"
#include "store/attempts/attempt_record.h"

using namespace cobnut;
using namespace cobnut::store;

// Each byte chooses a word, so that most inputs come close to a record.
static std::string attempt_words_of(Bytes raw) {
  constexpr Bytes kWords[] = {"-", "0", "1", "7", "a-1", "3,5", "5,3", ",", "18446744073709551616"};
  std::string text = "1";
  for (const uint8_t byte : raw.substr(0, 13))
    text.append(" ").append(kWords[byte % std::size(kWords)]);
  return text;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes raw(reinterpret_cast<const char*>(data), size);
  for (const std::string& text : {std::string(raw), attempt_words_of(raw)}) {
    static_cast<void>(counter_of_attempt(text));
    const std::optional<AttemptRecord> record = AttemptRecord::parse(text);
    if (record) ASSERT(AttemptRecord::parse(record->text()) == record);
  }
  return 0;
}
