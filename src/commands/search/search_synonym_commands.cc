// The commands for the synonyms of an index. These are a part of its entry in the catalog.
#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/search/search_support.h"
#include "commands/search/valkey_clients.h"
#include "search_service/coordinator.h"
#include "search_service/synonym_record.h"
#include "types/string/letter_case.h"

namespace cobnut {
namespace {

using search::Synonyms;
using search_service::CatalogEntry;
using search_service::IndexCatalog;
using search_service::SearchTask;
using search_service::SynonymRecord;

std::string too_many_synonyms() {
  return formatted("ERR the synonym groups of an index can have at most {} terms",
                   Synonyms::kTermsMax);
}

// SKIPINITIALSCAN asks to spare a scan of the documents, and synonyms never need one.
Result<std::vector<search::Synonym>> read_synonyms(Args args) {
  const Bytes group = args[2];
  const auto terms = args.argv().subspan(equal_ignore_case(args[3], "skipinitialscan") ? 4 : 3);
  if (terms.empty()) return Error{"ERR wrong number of arguments for 'ft.synupdate' command"};
  if (terms.size() > Synonyms::kTermsMax) return Error{too_many_synonyms()};
  const auto fits = [](Bytes name) {
    return !name.empty() && name.size() <= Synonyms::kNameBytesMax;
  };
  if (!fits(group) || !std::ranges::all_of(terms, fits))
    return Error{formatted("ERR a synonym and the id of its group must have 1 to {} bytes",
                           Synonyms::kNameBytesMax)};
  std::vector<search::Synonym> synonyms;
  synonyms.reserve(terms.size());
  for (const Bytes term : terms) synonyms.push_back({std::string(group), lowered(term)});
  return synonyms;
}

// nullptr: the task has failed.
const CatalogEntry* readable_entry(SearchTask& task, const IndexCatalog& catalog, Bytes name) {
  const CatalogEntry* const entry = catalog.find(name);
  if (entry == nullptr) fail_without_index(task, name, err::kNoIndex);
  const auto definition = task.ok() ? task.check(entry->definition()) : std::nullopt;
  return definition && task.require(*definition, acl::kReads) ? entry : nullptr;
}

// Only the first synonyms give the entry a new version. Nodes unite the later ones, so these need
// none, and cannot outrank a drop or an alias that another master takes at the same time.
void add_synonyms(SearchTask& task, IndexCatalog& catalog, CatalogEntry entry,
                  std::vector<search::Synonym> synonyms) {
  SynonymRecord record =
      SynonymRecord::decode(entry.synonyms).value_or(SynonymRecord{entry.version});
  const size_t count_before = record.synonyms.size();
  record.add(std::move(synonyms));
  if (record.synonyms.size() == count_before) return;
  if (record.synonyms.size() > Synonyms::kTermsMax) return task.fail(too_many_synonyms());
  entry.synonyms = record.encode();
  if (count_before == 0) return task.put_entry(catalog, std::move(entry));
  const std::string name = entry.argv[0];
  task.check(catalog.put(name, std::move(entry)));
}

void update_synonyms(SearchTask& task, Args args, Reply& reply) {
  auto synonyms = task.check(read_synonyms(args));
  if (!synonyms) return;
  const auto coordinator = search_service::make_coordinator(task);
  coordinator->pull_catalog();
  const bool is_changed = task.edit_catalog([&](IndexCatalog& catalog) {
    if (const CatalogEntry* const entry = readable_entry(task, catalog, args[1]))
      add_synonyms(task, catalog, *entry, std::move(*synonyms));
  });
  if (is_changed) coordinator->push_catalog();
  reply.ok();
}

void dump_synonyms(SearchTask& task, Args args, Reply& reply) {
  search_service::make_coordinator(task)->pull_catalog();
  const IndexCatalog catalog(task.server);
  const CatalogEntry* const entry = readable_entry(task, catalog, args[1]);
  if (entry == nullptr) return;
  const SynonymRecord record = SynonymRecord::decode(entry->synonyms).value_or(SynonymRecord());
  std::map<Bytes, std::vector<Bytes>> groups_by_term;
  for (const auto& [group, term] : record.synonyms) {
    if (task.step(20)) groups_by_term[term].emplace_back(group);
  }
  reply.map(groups_by_term.size());
  for (const auto& [term, groups] : groups_by_term) {
    reply.bulk(term);
    reply_bulk_array(reply, groups);
  }
}

constexpr CommandSpec kSearchSynonymRows[] = {
    {.name = "ft.syndump",
     .run = as_task<dump_synonyms>,
     .arity = 2,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the number of synonyms of the index",
     .summary = "Returns each synonym of an index with its groups.",
     .syntax = "index:string"},
    {.name = "ft.synupdate",
     .run = as_task<update_synonyms>,
     .arity = -4,
     .flags = kChangesIndex | kDenyOom,
     .complexity = "O(N) where N is the number of synonyms of the index",
     .summary = "Adds terms to a synonym group of an index.",
     .syntax = "index:string group [SKIPINITIALSCAN] term..."},
};

}  // namespace

constinit const std::span<const CommandSpec> kSearchSynonymCommands =
    command_rows<kSearchSynonymRows, kSearchGroup>();

}  // namespace cobnut
