// The new names that rename-command has given to commands. Redis and Valkey expect them from their
// master, while Cobnut expects the original names. A disabled command keeps its original name.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace cobnut {
class CommandTable;
}

namespace cobnut::replication {

class Renames {
 public:
  struct Rename {
    std::string original, name;
  };
  Renames() = default;
  explicit Renames(std::vector<Rename> all) : all_(std::move(all)) {}
  static Renames of(const CommandTable& table);

  bool is_empty() const { return all_.empty(); }
  // Returns the new name of a command, or `original` if it was not renamed.
  Bytes name_of(Bytes original) const;
  // Returns how many bytes the new name adds to a RESP request, or 0 if it is not longer.
  size_t growth_of(Bytes original) const;

 private:
  std::vector<Rename> all_;
};

}  // namespace cobnut::replication
