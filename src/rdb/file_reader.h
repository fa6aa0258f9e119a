// Reads a dump.rdb of any server since Redis 2. The bytes are untrusted: what is wrong becomes an
// Error that names the place. Keys of unsupported types are skipped and counted, and the caller
// decides whether the file is of use without them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "keyspace/keyspace.h"
#include "rdb/foreign_indexes.h"
#include "rdb/origin.h"
#include "rdb/reader.h"
#include "rdb/unsupported_keys.h"

namespace cobnut::rdb {

// The bytes of a file, which come as they are read. So a file may be larger than the memory.
class FileInput : public LazyBytes {
 public:
  // Copies bytes from any place of the file; false: there are none, or the disk fails.
  virtual bool copy(size_t at, char* to, size_t bytes) = 0;
  virtual std::string problem() const = 0;  // why bytes could not be had; empty: there was none
};

// A key, before its value is read.
struct FileKey {
  int db = 0;
  Bytes name;              // a view, valid during the call
  uint8_t type = 0;        // a ValueType
  int64_t expiry_ms = -1;  // -1: none
  AccessHistory use;
  bool stays = false;  // eviction spares it
  bool has_map_ttl = false;
  bool has_origin = false;  // the file has named one before this key
};

struct FileInfo {
  uint64_t keys = 0;  // without the unsupported ones
  UnsupportedKeys unsupported;
  size_t bytes = 0;                    // how much of the file was read
  uint64_t used_memory = 0;            // what the writing server used; 0: the file does not say
  std::vector<std::string> libraries;  // the code of each function library
  std::map<std::string, std::string, std::less<>> side_fields;  // by what follows kSideAuxPrefix
  std::set<std::string> skipped_modules;  // module types whose auxiliary data were left out
  std::vector<ForeignIndex> foreign_indexes;
  bool is_of_valkey = false;
  Origin origin;
};

// Calls `key` for each key; it reads the value from `in`, and returns false if it can't. After it
// all views of the file are invalid. `progress` gets what is known after every 1024 keys, and after
// the key with which 1 MB were read.
using ReadKey = std::function<bool(const FileKey& key, Reader& in)>;
enum class Follows : uint8_t {
  kNothing,    // the sum of the file is checked before anything is read
  kOtherData,  // the keys are the beginning of a file; their sum is checked after them
};
Result<FileInfo> read_file(FileInput& file, const ReadKey& key,
                           const std::function<void(const FileInfo&)>& progress = {},
                           Follows follows = Follows::kNothing);

// Returns what the file says before its first key.
Result<FileInfo> read_head(FileInput& file);

}  // namespace cobnut::rdb
