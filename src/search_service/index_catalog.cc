#include "search_service/index_catalog.h"

#include <algorithm>

#include "base/arena.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "base/stable_hash.h"
#include "resp/parser.h"
#include "resp/request_encoder.h"
#include "search/schema/create.h"
#include "search_service/synonym_record.h"

namespace cobnut::search_service {
namespace {

constexpr Bytes kRecordPrefix = ReplicaSetRecords::kIndexPrefix;
constexpr char kTooManyIndexes[] = "ERR there can be at most 1000 indexes";

std::string record_name(Bytes index) { return std::string(kRecordPrefix).append(index); }

}  // namespace

Result<search::Definition> CatalogEntry::definition() const {
  return search::parse_create(std::vector<Bytes>(argv.begin(), argv.end()));
}

std::string CatalogEntry::encode() const {
  const std::string counts[] = {std::to_string(version), std::to_string(aliases.size())};
  std::vector<Bytes> all(std::begin(counts), std::end(counts));
  all.insert(all.end(), aliases.begin(), aliases.end());
  all.insert(all.end(), argv.begin(), argv.end());
  return encode_request(all) + synonyms;
}

std::optional<CatalogEntry> CatalogEntry::decode(Bytes text) {
  RequestParser parser;
  Arena arena;
  if (text.empty() || parser.next(text, {}, arena) != RequestParser::Outcome::kRequest ||
      parser.argv().size() < 2)
    return std::nullopt;
  const int64_t version = parse_int(parser.argv()[0]).value_or(-1);
  const int64_t aliases = parse_int(parser.argv()[1]).value_or(-1);
  const std::span<const Bytes> rest = parser.argv().subspan(2);
  if (version < 0 || aliases < 0 || aliases > std::ssize(rest)) return std::nullopt;
  return CatalogEntry{static_cast<uint64_t>(version),
                      {rest.begin(), rest.begin() + aliases},
                      {rest.begin() + aliases, rest.end()},
                      std::string(text.substr(parser.consumed()))};
}

void Aliases::add(const CatalogEntry& entry) {
  if (entry.is_tombstone()) return;
  for (const std::string& alias : entry.aliases) pairs_.emplace(alias, entry.argv[0]);
}

void Aliases::remove(const CatalogEntry& entry) {
  if (entry.is_tombstone()) return;
  for (const std::string& alias : entry.aliases) pairs_.erase({alias, entry.argv[0]});
}

const std::string* Aliases::find(Bytes alias) const {
  const auto found = pairs_.lower_bound({std::string(alias), ""});
  return found != pairs_.end() && found->first == alias ? &found->second : nullptr;
}

void IndexCatalog::refresh(Effects* effects) {
  effects_ = effects;
  const uint64_t changes =
      server_.replica_set_records.changes();  // first: the records are no older
  if (std::exchange(record_changes_, changes) == changes) return;
  ReplicaSetRecords::All before =
      std::exchange(records_, server_.replica_set_records.all(kRecordPrefix));
  for (const auto& [record, text] : records_) {
    const auto old = before.extract(record);
    if (old.empty() || old.mapped() != text)
      note_entry(record.substr(kRecordPrefix.size()), CatalogEntry::decode(text));
  }
  for (const auto& [record, text] : before)
    note_entry(record.substr(kRecordPrefix.size()), std::nullopt);
}

void IndexCatalog::note_entry(const std::string& name, std::optional<CatalogEntry> entry) {
  changed_.insert(name);
  if (const auto old = entries_.find(name); old != entries_.end()) aliases_.remove(old->second);
  if (entry && (entry->is_tombstone() || entry->argv[0] == name)) {
    aliases_.add(*entry);
    version_max_ = std::max(version_max_, entry->version);
    entries_[name] = std::move(*entry);
  } else {
    entries_.erase(name);
  }
}

const CatalogEntry* IndexCatalog::find(Bytes name) const {
  const auto found = entries_.find(name);
  return found != entries_.end() && !found->second.is_tombstone() ? &found->second : of_alias(name);
}

const CatalogEntry* IndexCatalog::of_alias(Bytes alias) const {
  const std::string* const name = aliases_.find(alias);
  return name == nullptr ? nullptr : &entries_.at(*name);
}

uint64_t IndexCatalog::digest() const {
  uint64_t digest = 0;
  for (const auto& [name, entry] : entries_) digest = murmur64(name + entry.encode(), digest);
  return digest;
}

uint64_t IndexCatalog::next_version() const {
  return std::max(static_cast<uint64_t>(wall_clock_us()), version_max_ + 1);
}

Status IndexCatalog::put(const std::string& name, CatalogEntry entry) {
  const std::string text = entry.encode();
  if (text.size() > kEntryBytesMax)
    return Error{
        "ERR the definition of an index with its aliases and synonyms can have at most 1 MiB"};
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
  if (!write(name, text)) return Error{"ERR there are too many indexes and slot migrations"};
  const auto old = entries_.find(name);
  if (!entry.is_tombstone() && (old == entries_.end() || old->second.is_tombstone()))
    missing().note_created(name);
  note_entry(name, std::move(entry));
  return Ok{};
}

void IndexCatalog::drop(const std::string& name) {
  if (!server_.cluster.shows_slots()) return erase(name);
  const Status replaced = put(name, {next_version()});
  ASSERT(replaced.ok());
}

// Two nodes may change an index in the same microsecond. The text then decides.
Status IndexCatalog::merge(const std::string& name, CatalogEntry entry) {
  const auto rank = [](const CatalogEntry& each) { return std::pair(each.version, each.encode()); };
  const auto own = entries_.find(name);
  if (own == entries_.end()) return put(name, std::move(entry));
  const std::optional<std::string> united = united_synonyms(entry.synonyms, own->second.synonyms);
  if (rank(entry) < rank(own->second)) entry = own->second;
  if (united && entry.encode().size() - entry.synonyms.size() + united->size() <= kEntryBytesMax)
    entry.synonyms = *united;
  return rank(entry) == rank(own->second) ? Status(Ok{}) : put(name, std::move(entry));
}

void IndexCatalog::erase(const std::string& name) {
  write(name, "");
  note_entry(name, std::nullopt);
}

// An empty text removes the record. False: there are too many records.
bool IndexCatalog::write(const std::string& name, const std::string& text) {
  const std::string record = record_name(name);
  if (!server_.replica_set_records.set(effects_, record, text)) return false;
  record_changes_++;
  records_.erase(record);
  if (!text.empty()) records_.emplace(record, text);
  return true;
}

IndexCatalog::Entries::const_iterator IndexCatalog::oldest_tombstone() const {
  auto oldest = entries_.end();
  for (auto at = entries_.begin(); at != entries_.end(); ++at) {
    const bool is_older = oldest == entries_.end() || at->second.version < oldest->second.version;
    if (at->second.is_tombstone() && is_older) oldest = at;
  }
  return oldest;
}

}  // namespace cobnut::search_service
