// Whatever FT.INFO replies, the command that is made of it is one that FT.CREATE accepts.
#include "base/assert.h"
#include "cli/check/index_commands.h"
#include "cli/check/index_info.h"
#include "search/schema/create.h"

using namespace cobnut;
using cobnut::cli::Answer;

namespace {

constexpr Bytes kInfoWords[] = {
    "identifier", "attribute", "type",      "TEXT",     "TAG",    "VECTOR", "GEOSHAPE",
    "WEIGHT",     "SEPARATOR", "SORTABLE",  "NOINDEX",  "AS",     "SCHEMA", "algorithm",
    "HNSW",       "SVS",       "data_type", "FLOAT32",  "dim",    "M",      "distance_metric",
    "L2",         "index",     "name",      "prefixes", "filter", "0",      "graph_max_degree",
    "1",          "-4",        "",          "$.a",      "@a>1",   "\n",     "default_language"};

Answer text_answer(Bytes text) { return {ParsedReply::Kind::kBulk, std::string(text)}; }

Answer array_answer(std::vector<Answer> elements) {
  return {.kind = ParsedReply::Kind::kArray, .elements = std::move(elements)};
}

// Each byte is a word, or begins or ends an array.
Answer spelled_array(Bytes& input, std::vector<Answer> elements = {}, int depth = 0) {
  constexpr size_t kBegin = std::size(kInfoWords), kChoices = kBegin + 4;
  while (!input.empty()) {
    const size_t choice = static_cast<uint8_t>(input[0]) % kChoices;
    input.remove_prefix(1);
    if (choice > kBegin || (choice == kBegin && depth == 4)) break;
    elements.push_back(choice == kBegin ? spelled_array(input, {}, depth + 1)
                                        : text_answer(kInfoWords[choice]));
  }
  return array_answer(std::move(elements));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  Bytes input(reinterpret_cast<const char*>(data), size);
  const Answer definition = spelled_array(input, {text_answer("key_type"), text_answer("HASH")});
  std::vector<Answer> fields;
  while (!input.empty()) {
    const Bytes name = kInfoWords[static_cast<uint8_t>(input[0]) % std::size(kInfoWords)];
    const Answer type = text_answer(input.size() % 2 == 0 ? "TEXT" : "VECTOR");
    fields.push_back(spelled_array(input, {text_answer(name), text_answer("type"), type}));
  }
  const Answer info = array_answer({text_answer("index_definition"), definition,
                                    text_answer("attributes"), array_answer(fields)});
  cli::check::SourceIndex index = cli::check::read_index_info("i", info);
  const std::optional<cli::Words> command = cli::check::create_command(index);
  ASSERT(command || !index.findings.empty());
  if (!command) return 0;
  auto created = search::parse_create(std::vector<Bytes>(command->begin() + 1, command->end()));
  ASSERT(created.ok() && created->fields.size() == index.fields.size());
  return 0;
}
