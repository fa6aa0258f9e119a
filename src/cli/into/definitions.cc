#include "cli/into/definitions.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/text.h"

namespace cobnut::cli::into {
namespace {

// Sends a request that must succeed.
Result<Answer> require(Target& target, uint32_t slot, const Words& words) {
  Result<Answer> answer = target.call(slot, words);
  if (!answer.ok() || !answer->is_error()) return answer;
  return Error{"the target refuses " + words[0] + ": " + printable(answer->text)};
}

Words words_of(const Answer& command) {
  Words words;
  for (const Answer& word : command.elements) words.push_back(word.text);
  return words;
}

using Synonyms = std::set<std::pair<std::string, std::string>>;  // a group and a term

// FT.SYNDUMP has each term, and then its groups.
Synonyms synonyms_in(const Answer& dump) {
  Synonyms synonyms;
  for (size_t i = 0; i + 1 < dump.elements.size(); i += 2) {
    for (const Answer& group : dump.elements[i + 1].elements)
      synonyms.emplace(group.text, dump.elements[i].text);
  }
  return synonyms;
}

// `update` is FT.SYNUPDATE INDEX GROUP TERM...
bool adds_synonym(const Words& update, const Synonyms& present) {
  return std::ranges::any_of(std::span(update).subspan(3), [&](const std::string& term) {
    return !present.contains({update[2], term});
  });
}

}  // namespace

Status DefinitionCopy::copy(SourceServer& source) {
  Result<Answer> libraries = source.call({"FUNCTION", "LIST", "WITHCODE"});
  RETURN_IF_ERROR(libraries);
  for (const Answer& library : libraries->elements) {
    const std::string name = library.field("library_name");
    if (seen_libraries_.insert(name).second)
      RETURN_IF_ERROR(copy_library(name, library.field("library_code")));
  }
  Result<Answer> indexes = source.call({"DEBUG", "INDEX-COMMANDS"});
  RETURN_IF_ERROR(indexes);
  for (const Answer& index : indexes->elements) RETURN_IF_ERROR(copy_index(index.elements));
  return Ok{};
}

// Each master of a cluster has its own libraries. A repeated request finds its own library.
Status DefinitionCopy::copy_library(const std::string& name, const std::string& code) {
  bool is_restored = false;
  for (const uint32_t slot : target_.one_slot_each()) {
    Result<Answer> present = require(target_, slot, {"FUNCTION", "LIST"});
    RETURN_IF_ERROR(present);
    const auto is_it = [&](const Answer& each) { return each.field("library_name") == name; };
    if (!flags_.replaces && std::ranges::any_of(present->elements, is_it)) continue;
    is_restored = true;
    if (!flags_.is_dry)
      RETURN_IF_ERROR(require(target_, slot, {"FUNCTION", "LOAD", "REPLACE", code}));
  }
  tally_.functions += is_restored;
  return Ok{};
}

// The first command is FT.CREATE, and a cluster passes it on to all nodes. The others add aliases
// and synonyms.
Status DefinitionCopy::copy_index(const std::vector<Answer>& commands) {
  std::vector<Words> all;
  all.reserve(commands.size());
  for (const Answer& command : commands) all.push_back(words_of(command));
  const std::string& name = all.at(0).at(1);
  if (!seen_indexes_.insert(name).second) return Ok{};
  Result<Answer> present = require(target_, 0, {"FT._LIST"});
  RETURN_IF_ERROR(present);
  if (std::ranges::count(present->elements, name, &Answer::text) > 0)
    return complete_index(name, std::span(all).subspan(1));
  RETURN_IF_ERROR(send(name, all));
  tally_.indexes++;
  return Ok{};
}

// Many applications create their index whenever it is missing, but not its aliases and synonyms.
Status DefinitionCopy::complete_index(const std::string& name, std::span<const Words> additions) {
  if (additions.empty()) return Ok{};
  Result<Answer> dump = require(target_, 0, {"FT.SYNDUMP", name});
  RETURN_IF_ERROR(dump);
  const Synonyms synonyms = synonyms_in(*dump);
  std::vector<Words> missing;
  size_t aliases = 0;
  for (const Words& words : additions) {
    const bool is_alias = words[0] == "FT.ALIASADD";
    Result<bool> is_missing =
        is_alias ? lacks_alias(name, words.at(1)) : Result<bool>(adds_synonym(words, synonyms));
    RETURN_IF_ERROR(is_missing);
    if (*is_missing) missing.push_back(words);
    aliases += is_alias && *is_missing;
  }
  if (missing.empty()) return Ok{};
  RETURN_IF_ERROR(send(name, missing));
  fprintf(stderr, "the index '%s' exists, and %s aliases=%zu synonym-groups=%zu\n",
          printable(name).c_str(), flags_.is_dry ? "would get" : "gets", aliases,
          missing.size() - aliases);
  return Ok{};
}

// An alias that another index has by now stays with that one.
Result<bool> DefinitionCopy::lacks_alias(const std::string& index, const std::string& alias) {
  Result<Answer> info = target_.call(0, {"FT.INFO", alias});
  RETURN_IF_ERROR(info);
  if (info->is_error()) return true;
  if (const std::string owner = info->field("index_name"); owner != index) {
    fprintf(stderr, "the alias '%s' of the index '%s' stays with '%s'\n", printable(alias).c_str(),
            printable(index).c_str(), printable(owner).c_str());
  }
  return false;
}

Status DefinitionCopy::send(const std::string& index, std::span<const Words> commands) {
  if (flags_.is_dry) return Ok{};
  for (const Words& words : commands) {
    Result<Answer> answer = target_.call(0, words);
    RETURN_IF_ERROR(answer);
    if (answer->is_error() && answer->text.find("already exists") == std::string::npos) {
      return Error{"the target refuses " + words[0] + " of the index '" + printable(index) +
                   "': " + printable(answer->text)};
    }
  }
  return Ok{};
}

}  // namespace cobnut::cli::into
