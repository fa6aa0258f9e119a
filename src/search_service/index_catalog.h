// The definitions of indexes, as the data hold them: one replica set record "index:NAME" for each
// (X1). Its value is a RESP array of a version, the number of aliases, the aliases, and the
// canonical arguments of FT.CREATE. In a cluster a drop leaves a tombstone, which has no arguments.
// Synonyms follow as a second array.
//
// An IndexCatalog is a copy of those records. Any thread may make one. A change REQUIRES that all
// shards have been held since it was made or refreshed, and takes effect with Indexes::follow().
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "search/schema/definition.h"
#include "server_state/missing_indexes.h"
#include "server_state/server.h"

namespace cobnut::search_service {

struct CatalogEntry {
  // The version of an index that a replayed command has defined.
  static constexpr uint64_t kFromRedis = 0;

  uint64_t version = 0;  // Unix us of the change, or more than all versions before it
  std::vector<std::string> aliases = {};
  std::vector<std::string> argv = {};  // they begin with the name of the index
  std::string synonyms = {};           // an encoded SynonymRecord; empty: there are none

  bool is_tombstone() const { return argv.empty(); }
  Result<search::Definition> definition() const;

  std::string encode() const;
  static std::optional<CatalogEntry> decode(Bytes text);  // nothing: it is malformed
};

// From aliases to the names of their indexes. Two nodes may give one alias to different indexes.
// The index whose name sorts first then gets it.
class Aliases {
 public:
  void add(const CatalogEntry& entry);
  void remove(const CatalogEntry& entry);
  const std::string* find(Bytes alias) const;  // nullptr: there is none

 private:
  std::set<std::pair<std::string, std::string>> pairs_;
};

class IndexCatalog {
 public:
  // Tombstones count too. The oldest ones are removed to make room.
  static constexpr size_t kIndexesMax = 1000;
  static constexpr size_t kEntryBytesMax = 1 << 20;
  using Entries = std::map<std::string, CatalogEntry, std::less<>>;
  using Names = std::set<std::string>;

  explicit IndexCatalog(Server& server) : server_(server) { refresh(nullptr); }
  // Decodes the records that others have changed. `effects` gets the changes that follow.
  void refresh(Effects* effects);
  // Returns the names that have changed since the last call.
  Names take_changed() { return std::exchange(changed_, {}); }

  const Entries& entries() const { return entries_; }
  // By the name of an index, or else by an alias. nullptr: there is none.
  const CatalogEntry* find(Bytes name) const;
  const CatalogEntry* of_alias(Bytes alias) const;
  uint64_t digest() const;  // the same on nodes with the same entries

  // -- changes. An error is the text of a reply
  uint64_t next_version() const;
  Status put(const std::string& name, CatalogEntry entry);
  void drop(const std::string& name);
  // Takes the entry of another node, if that is the newer one. It keeps the synonyms of both.
  Status merge(const std::string& name, CatalogEntry entry);
  MissingIndexes missing() { return MissingIndexes(server_.replica_set_records, effects_); }

 private:
  void erase(const std::string& name);
  bool write(const std::string& name, const std::string& text);
  void note_entry(const std::string& name, std::optional<CatalogEntry> entry);
  Entries::const_iterator oldest_tombstone() const;

  Server& server_;
  Effects* effects_ = nullptr;
  ReplicaSetRecords::All records_;
  uint64_t record_changes_ = 0;  // ReplicaSetRecords::changes(), as far as records_ has them
  Entries entries_;
  Aliases aliases_;
  uint64_t version_max_ = 0;
  Names changed_;
};

}  // namespace cobnut::search_service
