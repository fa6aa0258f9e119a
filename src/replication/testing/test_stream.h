// Test helpers that capture the replication stream and parse it into commands.
#pragma once

#include <cstdlib>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "command_api/table.h"
#include "replication/master/byte_sink.h"

namespace cobnut::replication::testing {

class KeptBytes final : public ByteSink {
 public:
  void append(Bytes bytes) override { bytes_.append(bytes); }
  std::string take() { return std::exchange(bytes_, {}); }

 private:
  std::string bytes_;
};

// Removes the first command from `bytes`, and returns its arguments. It must be complete.
inline std::vector<std::string> take_command(Bytes* bytes) {
  const auto count = [&](char what) {
    ASSERT(!bytes->empty() && bytes->front() == what);
    const size_t end = bytes->find("\r\n");
    ASSERT(end != Bytes::npos);
    const size_t number = std::strtoull(bytes->data() + 1, nullptr, 10);
    bytes->remove_prefix(end + 2);
    return number;
  };
  std::vector<std::string> argv(count('*'));
  for (std::string& arg : argv) {
    const size_t size = count('$');
    ASSERT(bytes->size() >= size + 2 && bytes->substr(size, 2) == "\r\n");
    arg = bytes->substr(0, size);
    bytes->remove_prefix(size + 2);
  }
  return argv;
}

inline void for_each_command(Bytes bytes,
                             const std::function<void(const std::vector<std::string>&)>& visit) {
  while (!bytes.empty()) visit(take_command(&bytes));
}

// Installs a small command table, from which the converter learns which commands Redis lacks.
inline void use_commands_of_converter() {
  static constexpr CommandSpec kRows[] = {
      {.name = "bless", .flags = kNotInRedis},     {.name = "hset"},
      {.name = "spersist", .flags = kNotInRedis},  {.name = "spexpireat", .flags = kNotInRedis},
      {.name = "stick", .flags = kNotInRedis},     {.name = "zpersist", .flags = kNotInRedis},
      {.name = "zpexpireat", .flags = kNotInRedis}};
  static const std::span<const CommandSpec> rows{kRows};
  static const CommandFamily families[] = {{&rows}};
  static const CommandTable table{families};
  set_command_table(&table);
}

}  // namespace cobnut::replication::testing
