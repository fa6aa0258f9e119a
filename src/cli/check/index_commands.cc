#include "cli/check/index_commands.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "cli/check/node.h"
#include "search/document/extractor.h"
#include "search/schema/create.h"
#include "search/text/synonyms.h"

namespace cobnut::cli::check {
namespace {

// What an index loses with an option that Cobnut refuses.
struct Loss {
  Bytes option;
  Kind kind;
  const char* effect;
};
constexpr Loss kLosses[] = {
    {"LANGUAGE", Kind::kNote, "Its words are stemmed as English ones."},
    {"PAYLOAD_FIELD", Kind::kNote, "Queries with WITHPAYLOADS will fail."},
    {"PUNCTUATION", Kind::kNote, "Texts are split into other words."},
    {"MINSTEMSIZE", Kind::kNote, "Words of four letters and more are stemmed."},
};

enum class Names : uint8_t { kAlways, kIfDifferent };  // when a field gets its AS

Words arguments_of(const SourceIndex& index, Names names) {
  Words words = {index.name};
  const auto append = [&](const Words& more) {
    words.insert(words.end(), more.begin(), more.end());
  };
  std::ranges::for_each(index.options, append);
  words.emplace_back("SCHEMA");
  for (const SourceField& field : index.fields) {
    words.push_back(field.identifier);
    if (names == Names::kAlways || field.name != field.identifier) append({"AS", field.name});
    append(field.type_and_options);
  }
  return words;
}

// These are the checks of FT.CREATE.
Result<search::Definition> definition_of(const SourceIndex& index, Names names = Names::kAlways) {
  const Words words = arguments_of(index, names);
  Result<search::Definition> definition =
      search::parse_create(std::vector<Bytes>(words.begin(), words.end()));
  RETURN_IF_ERROR(definition);
  RETURN_IF_ERROR(search::Extractor::make(*definition));
  if (definition->fields.size() != index.fields.size())
    return Error{"its options would read as other fields"};
  return definition;
}

std::string without_code(const std::string& error) {
  return error.starts_with("ERR ") ? error.substr(4) : error;
}

// The options that choose the keys stay. Without them the index would cover other keys.
void drop_refused_options(SourceIndex& index) {
  std::erase_if(index.options, [&](const Words& option) {
    const std::string& keyword = option[0];
    if (keyword == "ON" || keyword == "PREFIX" || keyword == "FILTER") return false;
    auto alone = definition_of({"i", {option}, {{"a", "a", {"TEXT"}}}});
    if (alone.ok()) return false;
    const Loss* const loss = std::ranges::find(kLosses, keyword, &Loss::option);
    if (loss == std::end(kLosses)) {
      index.add(Kind::kObstacle, "loses the option " + shown_name(keyword) + ": " +
                                     without_code(alone.error()) + ".");
    } else {
      index.add(loss->kind,
                "loses " + keyword + " " + shown_name(option.back()) + ". " + loss->effect);
    }
    return true;
  });
}

void drop_refused_fields(SourceIndex& index) {
  const Words& on = index.options.at(0);
  std::erase_if(index.fields, [&](const SourceField& field) {
    auto alone = definition_of({"i", {on}, {field}});
    if (alone.ok()) return false;
    index.add(Kind::kObstacle, "loses the field " + shown_name(field.name) + ": " +
                                   without_code(alone.error()) + ".");
    return true;
  });
}

}  // namespace

std::optional<Words> create_command(SourceIndex& index) {
  if (index.fields.empty()) {
    index.add(Kind::kNotChecked, "gets no command, because FT.INFO shows no definition of it.");
    return std::nullopt;
  }
  drop_refused_options(index);
  drop_refused_fields(index);
  Result<search::Definition> whole = definition_of(index);
  if (!whole.ok()) {
    index.add(Kind::kObstacle, "cannot be created: " + without_code(whole.error()) + ".");
    return std::nullopt;
  }
  // Without its AS, a field with a name like "sortable" reads as an option of the one before.
  Result<search::Definition> brief = definition_of(index, Names::kIfDifferent);
  const bool is_clear = brief.ok() && *brief == *whole;
  Words command = arguments_of(index, is_clear ? Names::kIfDifferent : Names::kAlways);
  command.insert(command.begin(), "FT.CREATE");
  return command;
}

std::vector<Words> synonym_commands(SourceIndex& index, const Answer& dump) {
  using search::Synonyms;
  const auto fits = [](Bytes name) {
    return !name.empty() && name.size() <= Synonyms::kNameBytesMax;
  };
  std::map<std::string, Words> terms_by_group;
  size_t kept = 0, lost = 0;
  for (size_t i = 0; i + 1 < dump.elements.size(); i += 2) {
    const std::string& term = dump.elements[i].text;
    for (const Answer& group : dump.elements[i + 1].elements) {
      const bool is_kept = fits(term) && fits(group.text) && kept < Synonyms::kTermsMax;
      if (is_kept) terms_by_group[group.text].push_back(term);
      (is_kept ? kept : lost)++;
    }
  }
  if (lost > 0) {
    index.add(Kind::kObstacle,
              formatted("loses {} of its synonyms. It can have {}, of up to {} bytes each.", lost,
                        Synonyms::kTermsMax, Synonyms::kNameBytesMax));
  }
  std::vector<Words> commands;
  for (auto& [group, terms] : terms_by_group) {
    std::ranges::sort(terms);
    Words& command = commands.emplace_back(Words{"FT.SYNUPDATE", index.name, group});
    // The first term must not be read as this option.
    if (equal_ignore_case(terms[0], "skipinitialscan")) command.emplace_back("SKIPINITIALSCAN");
    command.insert(command.end(), terms.begin(), terms.end());
  }
  return commands;
}

}  // namespace cobnut::cli::check
