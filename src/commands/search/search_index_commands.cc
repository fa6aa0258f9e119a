// The commands that define search indexes and their aliases. They change the catalog, and the
// indexes follow it.
#include <algorithm>

#include "base/log.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/search/search_support.h"
#include "commands/search/valkey_clients.h"
#include "search/schema/create.h"
#include "search_service/coordinator.h"
#include "search_service/covered_stores.h"
#include "server_state/flush_log.h"

namespace cobnut {
namespace {

using search_service::CatalogEntry;
using search_service::IndexCatalog;
using search_service::SearchTask;

// What happens if the thing to add exists, or the thing to remove does not.
enum class Conflict : uint8_t { kFails, kIsFine, kReplaces };

void change_catalog(SearchTask& task, Reply& reply,
                    const std::function<void(IndexCatalog&)>& edit) {
  const auto coordinator = search_service::make_coordinator(task);
  coordinator->pull_catalog();
  if (task.edit_catalog(edit)) coordinator->push_catalog();
  reply.ok();
}

// A definition that this version cannot read may cover any key.
bool require_index(SearchTask& task, const CatalogEntry& entry) {
  Result<search::Definition> definition = entry.definition();
  return task.require(definition.ok() ? *definition : search::Definition{.prefixes = {""}},
                      acl::kReads);
}

// ---- indexes

void warn_of_covered_stores(const Server& server, const search::Definition& definition) {
  for (const StorePointer& store : search_service::covered_stores(server, definition)) {
    if (store->mirror != nullptr) continue;
    log::warning("search",
                 "index '{}' finds only the keys of map '{}' that are in memory, and not the other "
                 "rows of its store",
                 printable(definition.name, 100), printable(store->name, 100));
  }
}

Result<search::Definition> read_definition(const SearchTask& task, Args args) {
  if (task.client.db != 0) return Error{"Cannot create index on db != 0"};
  Result<search::Definition> definition = search::parse_create(args.argv().subspan(1));
  RETURN_IF_ERROR(definition);
  RETURN_IF_ERROR(search::Extractor::make(*definition));
  return definition;
}

// The master has this index, and this server cannot have it.
void note_missing_index(SearchTask& task, Bytes name) {
  const rdb::ForeignIndex index{std::string(name.substr(0, rdb::ForeignIndex::kNameBytesMax))};
  task.edit_catalog([&](IndexCatalog& catalog) { catalog.missing().add({&index, 1}); });
}

template <Conflict kConflict>
void create_index(SearchTask& task, Args args, Reply& reply) {
  Result<search::Definition> read = read_definition(task, args);
  if (!read.ok() && task.client.replays) note_missing_index(task, args[1]);
  const auto definition = task.check(std::move(read));
  if (!definition || !task.require(*definition, acl::kReads)) return;
  change_catalog(task, reply, [&](IndexCatalog& catalog) {
    if (catalog.find(definition->name) == nullptr)
      return task.put_entry(catalog, {.argv = search::canonical_argv(*definition)});
    if (kConflict == Conflict::kFails) task.fail(err::kIndexExists);
  });
  if (task.ok()) warn_of_covered_stores(task.server, *definition);
}

template <Conflict kConflict>
void alter_index(SearchTask& task, Args args, Reply& reply) {
  change_catalog(task, reply, [&](IndexCatalog& catalog) {
    const CatalogEntry* const entry = catalog.find(args[1]);
    if (entry == nullptr) return fail_without_index(task, args[1], err::kNoIndex);
    const auto before = task.check(entry->definition());
    if (!before || !task.require(*before, acl::kReads)) return;
    const bool skips_scan = equal_ignore_case(args[2], "skipinitialscan");
    const size_t first_field = std::min<size_t>(skips_scan ? 5 : 4, args.size() - 1);
    if (kConflict == Conflict::kIsFine && before->find(args[first_field]) != nullptr) return;
    const auto after = task.check(search::parse_alter(*before, args.argv().subspan(2)));
    if (!after || !task.check(search::Extractor::make(*after))) return;
    CatalogEntry changed = *entry;
    changed.argv = search::canonical_argv(*after);
    task.put_entry(catalog, std::move(changed));
    if (skips_scan) task.indexes.follow_alter_without_scan();
  });
}

void remove_documents(SearchTask& task, Bytes name) {
  const auto coordinator = search_service::make_coordinator(task);
  coordinator->pull_catalog();
  const IndexCatalog catalog(task.server);
  const CatalogEntry* const entry = catalog.find(name);
  const auto definition = entry != nullptr ? task.check(entry->definition()) : std::nullopt;
  if (definition && task.require(*definition, acl::kReadsAndWrites))
    coordinator->remove_documents(*definition);
}

// A missing index may cover any key.
void dismiss_missing_index(SearchTask& task, IndexCatalog& catalog, Bytes name) {
  if (task.require({.prefixes = {""}}, acl::kReads)) catalog.missing().remove(name);
}

// The documents go first. So a drop that fails half way can be repeated.
template <Conflict kConflict, DropDocuments kUsual>
void drop_index(SearchTask& task, Args args, Reply& reply) {
  const int64_t began_ms = task.now_ms();
  const bool drops_documents =
      task.check(read_drop_option(args.argv(), kUsual)) == DropDocuments::kYes;
  if (drops_documents) remove_documents(task, args[1]);
  if (!task.ok()) return;
  bool is_dropped = false;
  change_catalog(task, reply, [&](IndexCatalog& catalog) {
    const CatalogEntry* const entry = catalog.find(args[1]);
    // Nobody knows the documents of a missing index, but a master sends their deletions.
    if (catalog.missing().contains(args[1]) && (!drops_documents || task.client.replays))
      return dismiss_missing_index(task, catalog, args[1]);
    if (entry == nullptr && kConflict == Conflict::kFails)
      fail_without_index(task, args[1], err::kNoIndexToDrop);
    is_dropped = entry != nullptr && require_index(task, *entry);
    if (is_dropped) catalog.drop(std::string(entry->argv[0]));
  });
  if (is_dropped)
    flush_log().add(began_ms, task.server.clients, task.client, "FT.DROPINDEX",
                    quoted_log_field("index", args[1]));
}

void list_indexes(SearchTask& task, Args, Reply& reply) {
  search_service::make_coordinator(task)->pull_catalog();
  const auto index_set = task.indexes.index_set();
  std::vector<Bytes> names;
  for (const auto& [name, named] : index_set->by_name) {
    if (task.may_use(named.index->definition(), acl::kReads)) names.emplace_back(name);
  }
  reply_bulk_set(reply, names);
}

// ---- aliases

void take_alias(SearchTask& task, IndexCatalog& catalog, CatalogEntry owner, Bytes alias) {
  std::erase(owner.aliases, alias);
  task.put_entry(catalog, std::move(owner));
}

template <Conflict kConflict>
void add_alias(SearchTask& task, Args args, Reply& reply) {
  const Bytes alias = args[1], name = args[2];
  change_catalog(task, reply, [&](IndexCatalog& catalog) {
    const CatalogEntry* const target = catalog.find(name);
    if (target == nullptr || target->argv[0] != name)
      return task.fail("Unknown index name (or name is an alias itself)");
    const CatalogEntry* const owner = catalog.of_alias(alias);
    if (!require_index(task, *target) || (owner != nullptr && !require_index(task, *owner))) return;
    if (catalog.find(alias) != owner)
      return task.fail("Alias conflicts with an existing index name");
    if (owner != nullptr && kConflict == Conflict::kFails) return task.fail("Alias already exists");
    if (owner == target || (owner != nullptr && kConflict == Conflict::kIsFine)) return;
    CatalogEntry changed = *target;
    changed.aliases.emplace_back(alias);
    task.put_entry(catalog, std::move(changed));
    if (owner != nullptr) take_alias(task, catalog, *owner, alias);
  });
}

template <Conflict kConflict>
void delete_alias(SearchTask& task, Args args, Reply& reply) {
  change_catalog(task, reply, [&](IndexCatalog& catalog) {
    const CatalogEntry* const owner = catalog.of_alias(args[1]);
    if (owner == nullptr && kConflict == Conflict::kFails) task.fail("Alias does not exist");
    if (owner != nullptr && require_index(task, *owner)) take_alias(task, catalog, *owner, args[1]);
  });
}

void list_aliases(SearchTask& task, Args args, Reply& reply) {
  search_service::make_coordinator(task)->pull_catalog();
  const IndexCatalog catalog(task.server);
  const CatalogEntry* const entry = catalog.find(args[1]);
  if (entry == nullptr || entry->argv[0] != args[1])  // go-redis looks for the last words
    return fail_without_index(task, args[1], std::string(err::kNoIndex) + ": index not found");
  if (!require_index(task, *entry)) return;
  reply_bulk_set(reply, entry->aliases);
}

constexpr CommandSpec kSearchIndexRows[] = {
    {.name = "ft._aliasaddifnx",
     .run = as_task<add_alias<Conflict::kIsFine>>,
     .arity = 3,
     .flags = kChangesIndex | kDenyOom | kSystem,
     .summary = "FT.ALIASADD, as Redis sends it to replicas.",
     .syntax = "alias index:string"},
    {.name = "ft._aliasdelifx",
     .run = as_task<delete_alias<Conflict::kIsFine>>,
     .arity = 2,
     .flags = kChangesIndex | kSystem,
     .summary = "FT.ALIASDEL, as Redis sends it to replicas.",
     .syntax = "alias"},
    {.name = "ft._alterifnx",
     .run = as_task<alter_index<Conflict::kIsFine>>,
     .arity = -5,
     .flags = kChangesIndex | kDenyOom | kSystem,
     .summary = "FT.ALTER, as Redis sends it to replicas.",
     .syntax = "index:string argument..."},
    {.name = "ft._createifnx",
     .run = as_task<create_index<Conflict::kIsFine>>,
     .arity = -3,
     .flags = kChangesIndex | kDenyOom | kSystem,
     .summary = "FT.CREATE, as Redis sends it to replicas.",
     .syntax = "index:string argument..."},
    {.name = "ft._dropifx",
     .run = as_task<drop_index<Conflict::kIsFine, DropDocuments::kYes>>,
     .arity = -2,
     .flags = kChangesIndex | kSystem,
     .acl = "@dangerous @search",
     .complexity = "O(N) where N is the number of keys, if documents are deleted",
     .summary = "FT.DROP, as Redis sends it to replicas.",
     .syntax = "index:string [KEEPDOCS]"},
    {.name = "ft._dropindexifx",
     .run = as_task<drop_index<Conflict::kIsFine, DropDocuments::kNo>>,
     .arity = -2,
     .flags = kChangesIndex | kSystem,
     .acl = "@dangerous @search",
     .complexity = "O(N) where N is the number of keys, if documents are deleted",
     .summary = "FT.DROPINDEX, as Redis sends it to replicas.",
     .syntax = "index:string [DD]"},
    {.name = "ft._list",
     .run = as_task<with_arrays_for_glide<list_indexes>>,
     .arity = 1,
     .flags = kReadsIndex,
     .acl = "@admin @search",
     .summary = "Lists the indexes that the user may query."},
    {.name = "ft.aliasadd",
     .run = as_task<add_alias<Conflict::kFails>>,
     .arity = 3,
     .flags = kChangesIndex | kDenyOom,
     .summary = "Gives an index another name.",
     .syntax = "alias index:string"},
    {.name = "ft.aliasdel",
     .run = as_task<delete_alias<Conflict::kFails>>,
     .arity = 2,
     .flags = kChangesIndex,
     .summary = "Removes an alias.",
     .syntax = "alias"},
    {.name = "ft.aliaslist",
     .run = as_task<list_aliases>,
     .arity = 2,
     .flags = kReadsIndex,
     .summary = "Lists the aliases of an index.",
     .syntax = "index:string"},
    {.name = "ft.aliasupdate",
     .run = as_task<add_alias<Conflict::kReplaces>>,
     .arity = 3,
     .flags = kChangesIndex | kDenyOom,
     .summary = "Adds an alias, or moves it to another index.",
     .syntax = "alias index:string"},
    {.name = "ft.alter",
     .run = as_task<alter_index<Conflict::kFails>>,
     .arity = -5,
     .flags = kChangesIndex | kDenyOom,
     .summary = "Adds fields to an index.",
     .syntax = "index:string [SKIPINITIALSCAN] SCHEMA ADD "
               "field{identifier [AS name] type [option...]}..."},
    {.name = "ft.create",
     .run = as_task<create_index<Conflict::kFails>>,
     .arity = -3,
     .flags = kChangesIndex | kDenyOom,
     .summary = "Creates an index of hashes or JSON documents.",
     .syntax = "index:string [ON on{HASH | JSON}] [PREFIX prefixes{count prefix...}] "
               "[FILTER expression] [LANGUAGE language] [STOPWORDS stopwords{count "
               "[word...]}] [SKIPINITIALSCAN] SCHEMA field{identifier [AS name] "
               "type{TEXT | TAG | NUMERIC | GEO | VECTOR} [option...]}..."},
    {.name = "ft.drop",
     .run = as_task<drop_index<Conflict::kFails, DropDocuments::kYes>>,
     .arity = -2,
     .flags = kChangesIndex,
     .acl = "@dangerous @search",
     .complexity = "O(N) where N is the number of keys, if documents are deleted",
     .summary = "Removes an index and its documents.",
     .syntax = "index:string [KEEPDOCS]"},
    {.name = "ft.dropindex",
     .run = as_task<drop_index<Conflict::kFails, DropDocuments::kNo>>,
     .arity = -2,
     .flags = kChangesIndex,
     .acl = "@dangerous @search",
     .complexity = "O(N) where N is the number of keys, if documents are deleted",
     .summary = "Removes an index, and with DD its documents.",
     .syntax = "index:string [DD]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kSearchIndexCommands =
    command_rows<kSearchIndexRows, kSearchGroup>();

}  // namespace cobnut
