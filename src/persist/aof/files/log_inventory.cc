#include "persist/aof/files/log_inventory.h"

#include <iterator>

namespace cobnut::aof {

Result<Inventory> Inventory::of(const LogDirectory& directory) {
  Inventory inventory;
  inventory.directory = directory.path();
  for (const FileHeader::Kind kind : {FileHeader::Kind::kLog, FileHeader::Kind::kKept}) {
    auto sizes = directory.sizes(kind);
    RETURN_IF_ERROR(sizes);
    for (const auto& [number, bytes] : *sizes)
      inventory.add({kind, number}, {bytes, kind == FileHeader::Kind::kLog ? number : 0});
  }
  return inventory;
}

void Inventory::add(FileName name, const File& file) {
  erase(name);
  files_.emplace(name, file);
  bytes_ += file.bytes;
}

void Inventory::erase(FileName name) {
  bytes_ -= bytes_of(name);
  files_.erase(name);
}

void Inventory::set_bytes(uint32_t number, uint64_t bytes) {
  File& file = files_[{.number = number}];
  bytes_ += bytes - file.bytes;
  file.bytes = bytes;
}

uint64_t Inventory::bytes_of(FileName name) const {
  const auto found = files_.find(name);
  return found == files_.end() ? 0 : found->second.bytes;
}

size_t Inventory::kept_files() const {
  return static_cast<size_t>(
      std::distance(files_.lower_bound({FileHeader::Kind::kKept, 0}), files_.end()));
}

uint32_t Inventory::newest(FileHeader::Kind kind) const {
  auto after = files_.upper_bound({kind, UINT32_MAX});
  if (after == files_.begin() || (--after)->first.kind != kind) return 0;
  return after->first.number;
}

// From the end, since the files of an earlier log in the directory may have any serials.
uint32_t Inventory::number_of(uint32_t serial) const {
  uint32_t number = 0;
  for (auto at = files_.lower_bound({FileHeader::Kind::kKept, 0}); at != files_.begin();) {
    if ((--at)->second.serial < serial) break;
    number = at->first.number;
  }
  return number;
}

}  // namespace cobnut::aof
