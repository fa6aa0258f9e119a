// The libraries of functions as side data. Their records are FUNCTION commands, and dump.rdb has
// them as Redis writes them. They stay when a node leaves its group, as on Redis.
#pragma once

#include "server_state/side_data.h"

namespace cobnut {

class LibraryData final : public SideData {
 public:
  LibraryData() : SideData({.name = "libraries"}) {}

  Next records(size_t shard, const std::string& from, std::string& to) const override;
  Status apply(std::span<const Bytes> argv, Effects* effects) override;  // FUNCTION LOAD
  void clear(Effects* effects) override;
  bool empty() const override;
  void save(Bytes records, rdb::FileWriter& file) const override;
  Status load(const rdb::FileInfo& file, bool replaces) override;
};

// The code of each library. REQUIRES: the first shard is held (I20).
std::vector<std::string> library_codes();

}  // namespace cobnut
