// Keys whose types this server lacks, such as vector sets. A load and --check-redis count them by
// type, and keep a few names as examples. A type has the name that TYPE gives it in Redis.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "rdb/reader.h"

namespace cobnut::rdb {

// Whether a reply of TYPE names a type that this server can load.
bool is_supported_type_name(Bytes name);
// Names the type of a value for which is_known_type() is false. `in` is at the value's beginning.
std::string unsupported_type_name(uint8_t type, Reader in);

class UnsupportedKeys {
 public:
  static constexpr size_t kTypesMax = 64;  // Further types are counted together, as kOtherTypes.
  static constexpr size_t kExamplesMax = 3;
  static constexpr size_t kNameBytesMax = 256;  // Longer names of keys and types are cut.
  static constexpr char kOtherTypes[] = "other types";

  struct Example {
    int db = 0;
    std::string key;
  };
  struct OfType {
    uint64_t keys = 0;
    std::vector<Example> examples;
  };

  void add(Bytes type, int db, Bytes key);

  uint64_t keys() const { return keys_; }
  const std::map<std::string, OfType>& by_type() const { return by_type_; }
  // Returns a line for the server log: "array (1), vectorset (2)", the sentence `advice`, and
  // examples. The examples come last, because the log cuts long lines.
  std::string describe(Bytes advice) const;
  // Returns why a file with these keys is not loaded, and what an operator can do.
  std::string refusal() const;

 private:
  std::string examples() const;

  uint64_t keys_ = 0;
  std::map<std::string, OfType> by_type_;
};

}  // namespace cobnut::rdb
