#include "commands/search/index_export.h"

#include <string>
#include <vector>

#include "search_service/index_catalog.h"
#include "search_service/synonym_record.h"

namespace cobnut {
namespace {

using IndexCommands = std::vector<std::vector<std::string>>;

IndexCommands commands_of_index(const search_service::CatalogEntry& entry) {
  const std::string& name = entry.argv[0];
  IndexCommands commands = {{"FT.CREATE"}};
  commands[0].insert(commands[0].end(), entry.argv.begin(), entry.argv.end());
  for (const std::string& alias : entry.aliases) commands.push_back({"FT.ALIASADD", alias, name});
  const auto record = search_service::SynonymRecord::decode(entry.synonyms);
  if (!record) return commands;
  for (const auto& [group, term] : record->synonyms) {
    if (commands.back()[0] != "FT.SYNUPDATE" || commands.back()[2] != group)
      commands.push_back({"FT.SYNUPDATE", name, group});
    commands.back().push_back(term);
  }
  return commands;
}

}  // namespace

void debug_index_commands(Context& cx, Args) {
  const search_service::IndexCatalog catalog(cx.server);
  std::vector<IndexCommands> indexes;
  for (const auto& [name, entry] : catalog.entries()) {
    if (!entry.is_tombstone()) indexes.push_back(commands_of_index(entry));
  }
  cx.reply.array(indexes.size());
  for (const IndexCommands& commands : indexes) {
    cx.reply.array(commands.size());
    for (const std::vector<std::string>& command : commands) reply_bulk_array(cx.reply, command);
  }
}

}  // namespace cobnut
