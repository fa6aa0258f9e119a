// No text may crash the parser of a mirror's age record, and a parsed record survives being encoded
// and parsed again.
#include <optional>
#include <string>

#include "base/assert.h"
#include "store/follow/age_record.h"

using namespace cobnut;
using namespace cobnut::store;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::optional<AgeRecord> record =
      AgeRecord::decode(Bytes(reinterpret_cast<const char*>(data), size));
  if (!record) return 0;
  const MachineTime start_of_boot{.boot = record->machine.boot};
  ASSERT(record->machine.ms_before(start_of_boot).value_or(0) >= 0);

  record->digest = "4711";  // A server writes only digits there.
  const std::string text = record->encode();
  const std::optional<AgeRecord> again = AgeRecord::decode(text);
  ASSERT(again && again->database == record->database && again->encode() == text);
  return 0;
}
