#include "indexing/catalog.h"

#include <algorithm>

#include "base/arena.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "base/stable_hash.h"
#include "resp/parser.h"
#include "resp/request_encoder.h"
#include "search/schema/create.h"

namespace cobnut::indexing {
namespace {

constexpr Bytes kRecordPrefix = "index:";
constexpr char kTooManyIndexes[] = "ERR there can be at most 1000 indexes";

std::string record_name(Bytes index) { return std::string(kRecordPrefix).append(index); }

}  // namespace

Result<search::Definition> CatalogEntry::definition() const {
  return search::parse_create(std::vector<Bytes>(words.begin(), words.end()));
}

std::string CatalogEntry::encode() const {
  const std::string counts[] = {std::to_string(version), std::to_string(aliases.size())};
  std::vector<Bytes> all(std::begin(counts), std::end(counts));
  all.insert(all.end(), aliases.begin(), aliases.end());
  all.insert(all.end(), words.begin(), words.end());
  return encode_request(all);
}

std::optional<CatalogEntry> CatalogEntry::decode(Bytes text) {
  RequestParser parser;
  Arena arena;
  if (text.empty() || parser.next(text, {}, arena) != RequestParser::Outcome::kRequest ||
      parser.words().size() < 2)
    return std::nullopt;
  const int64_t version = parse_int(parser.words()[0]).value_or(-1);
  const int64_t aliases = parse_int(parser.words()[1]).value_or(-1);
  const std::span<const Bytes> rest = parser.words().subspan(2);
  if (version < 0 || aliases < 0 || aliases > std::ssize(rest)) return std::nullopt;
  return CatalogEntry{static_cast<uint64_t>(version),
                      {rest.begin(), rest.begin() + aliases},
                      {rest.begin() + aliases, rest.end()}};
}

Catalog::Catalog(Server& server, Effects* effects) : server_(server), effects_(effects) {
  for (const auto& [record, text] : server.group_records.all(kRecordPrefix)) {
    const Bytes name = Bytes(record).substr(kRecordPrefix.size());
    std::optional<CatalogEntry> entry = CatalogEntry::decode(text);
    if (entry && (entry->is_tombstone() || entry->words[0] == name))
      entries_.emplace(name, std::move(*entry));
  }
}

const CatalogEntry* Catalog::find(Bytes name) const {
  const auto found = entries_.find(name);
  return found != entries_.end() && !found->second.is_tombstone() ? &found->second : of_alias(name);
}

const CatalogEntry* Catalog::of_alias(Bytes alias) const {
  for (const auto& [name, entry] : entries_) {
    if (!entry.is_tombstone() && std::ranges::count(entry.aliases, alias) > 0) return &entry;
  }
  return nullptr;
}

uint64_t Catalog::digest() const {
  uint64_t digest = 0;
  for (const auto& [name, entry] : entries_) digest = murmur64(name + entry.encode(), digest);
  return digest;
}

uint64_t Catalog::next_version() const {
  auto version = static_cast<uint64_t>(wall_clock_us());
  for (const auto& [name, entry] : entries_) version = std::max(version, entry.version + 1);
  return version;
}

Status Catalog::put(const std::string& name, CatalogEntry entry) {
  const std::string text = entry.encode();
  if (text.size() > kEntryBytesMax)
    return Error{"ERR the definition of an index with its aliases can have at most 1 MiB"};
  if (entries_.size() >= kIndexesMax && !entries_.contains(name)) {
    const auto oldest = oldest_tombstone();
    // All nodes forget the same tombstones, so their digests stay equal.
    if (entry.is_tombstone() &&
        (oldest == entries_.end() ||
         std::tie(entry.version, name) < std::tie(oldest->second.version, oldest->first)))
      return Ok{};
    if (oldest == entries_.end()) return Error{kTooManyIndexes};
    erase(std::string(oldest->first));
  }
  if (!server_.group_records.set(effects_, record_name(name), text))
    return Error{"ERR there are too many indexes and slot migrations"};
  entries_[name] = std::move(entry);
  return Ok{};
}

void Catalog::drop(const std::string& name) {
  if (!server_.cluster.enabled()) return erase(name);
  const Status replaced = put(name, {next_version()});
  ASSERT(replaced.ok());
}

// Two nodes may change an index in the same microsecond. The text then decides.
Status Catalog::merge(const std::string& name, CatalogEntry entry) {
  const auto rank = [](const CatalogEntry& each) { return std::pair(each.version, each.encode()); };
  const auto own = entries_.find(name);
  if (own != entries_.end() && rank(entry) <= rank(own->second)) return Ok{};
  return put(name, std::move(entry));
}

void Catalog::erase(const std::string& name) {
  server_.group_records.set(effects_, record_name(name), {});
  entries_.erase(name);
}

Catalog::Entries::const_iterator Catalog::oldest_tombstone() const {
  auto oldest = entries_.end();
  for (auto at = entries_.begin(); at != entries_.end(); ++at) {
    const bool is_older = oldest == entries_.end() || at->second.version < oldest->second.version;
    if (at->second.is_tombstone() && is_older) oldest = at;
  }
  return oldest;
}

}  // namespace cobnut::indexing
