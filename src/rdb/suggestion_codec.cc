// Suggestions are a module type that only Cobnut reads. Its fields are the number of suggestions,
// and then the text, the score and the payload of each one.
#include <cmath>
#include <string>

#include "base/numbers.h"
#include "rdb/codec.h"
#include "rdb/module_fields.h"
#include "types/suggestion/dictionary.h"

namespace cobnut::rdb {
namespace {

bool save_suggestions(Writer& out, const Entry& entry, int64_t) {
  const suggestion::Dictionary& dictionary = suggestion::Dictionary::of(entry);
  ModuleWriter fields(out, kSuggestionsId);
  fields.number(dictionary.elements());
  dictionary.for_each([&](const suggestion::Suggestion& each) {
    fields.text(each.text());
    fields.real(each.score);
    fields.text(each.payload());
  });
  fields.end();
  return true;
}

void digest_suggestions(Digest& digest, const Entry& entry, int64_t) {
  suggestion::Dictionary::of(entry).for_each([&](const suggestion::Suggestion& each) {
    Digest one;
    one.mix(each.text());
    one.mix(format_double(each.score));
    one.mix(each.payload());
    digest.add(one);
  });
}

bool load_suggestions(Reader& in, ValueType, const Options&, Loaded& loaded) {
  ModuleReader fields(in);
  auto* const dictionary = new suggestion::Dictionary(loaded.keyspace.heap());
  loaded.value = value_of(dictionary);
  std::string text_scratch, payload_scratch;
  for (uint64_t i = 0, count = fields.number(); i < count; i++) {
    const Bytes text = fields.text(&text_scratch);
    const auto score = static_cast<float>(fields.real());
    const Bytes payload = fields.text(&payload_scratch);
    if (in.failed() || std::isnan(score) || !suggestion::is_within_limits(text, payload))
      return false;
    dictionary->set(text, score, payload);
    if (dictionary->elements() == i) return false;  // The text has come twice.
  }
  return fields.end() && (dictionary->elements() > 0 || loaded.nothing());
}

constexpr uint64_t kSuggestionsIds[] = {kSuggestionsId};

}  // namespace

const Codec kSuggestionsCodec = {
    .type = Type::kSuggestions,
    .module_ids = kSuggestionsIds,
    .save = save_suggestions,
    .digest = digest_suggestions,
    .load = load_suggestions,
};

}  // namespace cobnut::rdb
