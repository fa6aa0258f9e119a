#include "replication/master/renames.h"

#include <algorithm>

#include "base/text.h"
#include "command_api/table.h"

namespace cobnut::replication {

Renames Renames::of(const CommandTable& table) {
  std::vector<Rename> all;
  for (const auto& [spec, name] : table.renamed()) {
    if (!name.empty()) all.push_back({std::string(spec->name), name});
  }
  return Renames(std::move(all));
}

Bytes Renames::name_of(Bytes original) const {
  for (const Rename& rename : all_) {
    if (equal_ignore_case(rename.original, original)) return rename.name;
  }
  return original;
}

size_t Renames::growth_of(Bytes original) const {
  const auto bytes = [](Bytes name) { return std::to_string(name.size()).size() + name.size(); };
  return std::max(bytes(name_of(original)), bytes(original)) - bytes(original);
}

}  // namespace cobnut::replication
