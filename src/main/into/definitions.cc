#include "main/into/definitions.h"

#include <algorithm>

#include "base/text.h"

namespace cobnut::into {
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
// and synonyms. An alias that another index has by now stays with that one.
Status DefinitionCopy::copy_index(const std::vector<Answer>& commands) {
  const Words create = words_of(commands.at(0));
  const std::string& name = create.at(1);
  if (!seen_indexes_.insert(name).second) return Ok{};
  Result<Answer> present = require(target_, 0, {"FT._LIST"});
  RETURN_IF_ERROR(present);
  if (std::ranges::count(present->elements, name, &Answer::text) > 0) return Ok{};
  for (size_t i = 0; i < commands.size() && !flags_.is_dry; i++) {
    const Words words = words_of(commands[i]);
    Result<Answer> answer = target_.call(0, words);
    RETURN_IF_ERROR(answer);
    if (answer->is_error() && answer->text.find("already exists") == std::string::npos) {
      return Error{"the target refuses " + words[0] + " of the index '" + printable(name) +
                   "': " + printable(answer->text)};
    }
  }
  tally_.indexes++;
  return Ok{};
}

}  // namespace cobnut::into
