// Suggestions are a module type that only Cobnut reads. Its fields are the number of suggestions,
// and then the text, the score and the payload of each one.
#include <cmath>
#include <string>

#include "base/numbers.h"
#include "rdb/codec.h"
#include "rdb/module_fields.h"
#include "rdb/outline.h"
#include "types/suggestion/dictionary.h"

namespace cobnut::rdb {
namespace {

void fill_suggestions(Writer& out, const Gap& gap) {
  const auto& leaf = *reinterpret_cast<const suggestion::Leaf*>(gap.block);
  for (const suggestion::Suggestion* each : leaf.used()) save_suggestion(out, *each);
}

bool save_suggestions(Writer& out, const Entry& entry, int64_t) {
  outline_suggestions(out, *entry.collection(), [&out](const Gap& gap) { gap.fill(out); });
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

void save_suggestion(Writer& out, const suggestion::Suggestion& saved) {
  ModuleWriter fields(out);
  fields.text(saved.text());
  fields.real(saved.score);
  fields.text(saved.payload());
}

void outline_suggestions(Writer& out, const Collection& value, const AtGap& at_gap) {
  const auto& dictionary = static_cast<const suggestion::Dictionary&>(value);
  if (out.deadlines() != Deadlines::kAll) out.note_losses(kLostSuggestions);
  ModuleWriter fields(out, kSuggestionsId);
  fields.number(dictionary.elements());
  dictionary.for_each_leaf([&](const suggestion::Leaf& leaf) {
    at_gap({fill_suggestions, reinterpret_cast<const char*>(&leaf)});
  });
  fields.end();
}

const Codec kSuggestionsCodec = {
    .type = Type::kSuggestions,
    .module_ids = kSuggestionsIds,
    .save = save_suggestions,
    .digest = digest_suggestions,
    .load = load_suggestions,
};

}  // namespace cobnut::rdb
