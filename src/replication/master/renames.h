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
  Bytes name_of(Bytes original) const;  // `original` itself, if it has no other name
  // How many bytes a request in RESP grows by the new name; 0 if it does not grow.
  size_t growth_of(Bytes original) const;

 private:
  std::vector<Rename> all_;
};

}  // namespace cobnut::replication
