// Checks that a migration's record is either refused, or survives writing and reading again.
#include "base/assert.h"
#include "cluster/slot_migration/migration_record.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace cobnut::cluster;
  const std::string id(40, 'a'), name = "move:" + id;
  const std::string input(reinterpret_cast<const char*>(data), size);
  std::string ranges = "taken " + id + " " + id + " ";
  for (const char byte : input.substr(0, 24)) ranges += "0123456789- "[(byte & 0x7F) % 12];
  for (const std::string& value : {input, ranges}) {
    const std::optional<MigrationRecord> record = read_migration_record(name, value);
    if (record) ASSERT(read_migration_record(name, value_of(*record)) == record);
  }
  return 0;
}
