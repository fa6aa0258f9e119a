#include "server_state/missing_indexes.h"

#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr Bytes kPrefix = "missing-index:";
constexpr Bytes kUnnamed = "unnamed-";
constexpr size_t kShownNameBytesMax = 100;
constexpr size_t kShownNamesMax = 10;

std::string record_of(Bytes name) { return std::string(kPrefix).append(name); }

std::string shown(Bytes name) { return "'" + printable(name, kShownNameBytesMax) + "'"; }

std::string short_list(std::vector<std::string> items, Bytes separator) {
  const size_t more = items.size() - std::min(items.size(), kShownNamesMax);
  items.resize(items.size() - more);
  return join(items, separator) + (more == 0 ? "" : formatted(" and {} more", more));
}

std::string description_of(Bytes name, std::vector<std::string> aliases) {
  if (aliases.empty()) return shown(name);
  for (std::string& alias : aliases) alias = shown(alias);
  return shown(name) + (aliases.size() == 1 ? " with the alias " : " with the aliases ") +
         short_list(aliases, ", ");
}

}  // namespace

std::vector<std::string> MissingIndexes::descriptions() const {
  std::vector<std::string> all;
  for (const auto& [record, description] : records_.all(kPrefix))
    all.push_back(printable(description));  // A damaged file may have supplied it.
  return all;
}

bool MissingIndexes::contains(Bytes name) const { return !records_.get(record_of(name)).empty(); }

void MissingIndexes::add(std::span<const rdb::ForeignIndex> indexes) {
  size_t count = records_.all(kPrefix).size(), unnamed = 0;
  for (const rdb::ForeignIndex& index : indexes) {
    const std::string name =
        index.name.empty() ? std::string(kUnnamed) + to_text(++unnamed) : index.name;
    const bool exists = !records_.get(std::string(ReplicaSetRecords::kIndexPrefix) + name).empty();
    if (!exists && count++ < rdb::ForeignIndex::kIndexesMax)
      records_.set(effects_, record_of(name), description_of(name, index.aliases));
  }
}

void MissingIndexes::remove(Bytes name) {
  if (contains(name)) records_.set(effects_, record_of(name), "");
}

void MissingIndexes::remove_all() {
  for (const auto& [record, description] : records_.all(kPrefix))
    records_.set(effects_, record, "");
}

void MissingIndexes::note_created(Bytes name) {
  if (contains(name)) return remove(name);
  const ReplicaSetRecords::All unnamed = records_.all(record_of(kUnnamed));
  if (!unnamed.empty()) records_.set(effects_, unnamed.rbegin()->first, "");
}

std::string missing_indexes_warning(const std::vector<std::string>& descriptions) {
  return "search indexes of Redis or Valkey were not imported, although their keys were: " +
         short_list(descriptions, "; ") +
         ". Create them before applications search. cobnut --check-redis URL --print-indexes "
         "prints their commands, and FT.DROPINDEX dismisses one";
}

}  // namespace cobnut
