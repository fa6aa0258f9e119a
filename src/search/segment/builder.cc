#include "search/segment/builder.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/assert.h"
#include "search/segment/inverter.h"
#include "search/segment/points.h"
#include "search/text/tokenizer.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

// A segment ends after this many bytes of documents. That bounds the scratch memory of a build.
constexpr size_t kInputBytesMax = size_t{1} << 20;
// The positions between two texts of a JSON array, as Redis's MULTI_TEXT_SLOP. No phrase spans it.
constexpr uint32_t kPositionsBetweenValues = 100;
constexpr size_t kStepsPerTerm = 15;

class SegmentBuilder {
 public:
  SegmentBuilder(const SegmentLayout& layout, size_t documents, Budget& budget)
      : layout_(layout),
        budget_(budget),
        segment_(std::make_shared<Segment>(layout, documents)),
        inverter_(layout, budget) {}

  void add(const Document& document) {
    ASSERT(document.kind != Document::Kind::kRemoved);
    current_ = {.doc_id = segment_->size(), .language = static_cast<Language>(document.language)};
    if (document.kind == Document::Kind::kFailed) {
      inverter_.add(TermSpace::failed(), {}, current_.doc_id);
    } else {
      for (const FieldValue value : document.values) {
        if (budget_.step(2) && !value.is_null) add_value(value);
      }
      add_missing(document.values);
    }
    add_record(document);
  }

  std::shared_ptr<Segment> finish() {
    segment_->terms = inverter_.finish(segment_->norms);
    segment_->finish(budget_);
    return std::move(segment_);
  }

 private:
  void add_value(const FieldValue& value) {
    const Field& field = layout_.definition->fields[value.field];
    const uint16_t column = layout_.column_of[value.field];
    current_.values = std::exchange(current_.field, &field) == &field ? current_.values + 1 : 1;
    if (field.type == FieldType::kVector) {
      current_.serials = std::max(current_.serials, current_.values);
      return;
    }
    current_.bytes += value.bytes.size();
    if (field.type == FieldType::kNumeric) {
      segment_->numbers[column].add(current_.doc_id, value.number());
    } else if (field.type == FieldType::kGeo) {
      segment_->numbers[column].add(current_.doc_id,
                                    geohash_of({value.longitude(), value.latitude()}));
    } else {
      if (field.sortable) add_sortable(field, value.bytes, segment_->strings[column]);
      if (field.no_index) return;
      field.type == FieldType::kTag ? add_tags(field, value) : add_words(field, value.bytes);
    }
  }

  void add_sortable(const Field& field, Bytes text, StringColumn& column) {
    if (field.unnormalized || field.case_sensitive) {
      column.add(current_.doc_id, text);
    } else {
      column.add(current_.doc_id, lowered(text));
    }
    budget_.step(text.size() / 8);
  }

  void add_tags(const Field& field, const FieldValue& value) {
    for (TagSplitter tags(value.bytes, field, value.is_one_tag);
         tags.next() && step_over(tags.tag());) {
      inverter_.add(TermSpace::tags(field.number), tags.tag(), current_.doc_id);
      if (!tags.variant().empty())
        inverter_.add(TermSpace::tag_variants(field.number), tags.variant(), current_.doc_id);
    }
  }

  void add_words(const Field& field, Bytes text) {
    if (current_.values > 1) current_.position += kPositionsBetweenValues;
    const auto add_term = [&](Bytes term) {
      inverter_.add(TermSpace::words(), term, current_.doc_id, field.number, current_.position);
    };
    Tokenizer words(text, field, layout_.definition->stop_words, current_.language);
    while (words.next() && step_over(words.word())) {
      add_term(words.word());
      if (!words.stem().empty()) add_term(words.stem());
      if (!words.variant().empty()) add_term(words.variant());
      if (words.role() == Tokenizer::Role::kCompound) continue;
      if (words.role() != Tokenizer::Role::kWord)
        add_term(words.role() == Tokenizer::Role::kJoined ? kJoinedTerm : kFillerTerm);
      current_.position++;
      current_.length += field.weight;
    }
  }

  bool step_over(Bytes term) { return budget_.step(kStepsPerTerm + term.size() / 8); }

  void add_missing(const FieldValues& values) {
    auto value = values.begin();
    for (const FieldNumber field : layout_.index_missing) {
      while (value != values.end() && (*value).field < field) ++value;
      if (value != values.end() && (*value).field == field) continue;
      inverter_.add(TermSpace::missing(field), {}, current_.doc_id);
      budget_.step(kStepsPerTerm);
    }
  }

  void add_record(const Document& document) {
    DocumentRecord& record = segment_->records.emplace_back();
    record.expiry_ms.set(document.expiry_ms);
    record.weight_log2 = std::bit_width(current_.bytes);
    record.failed = document.kind == Document::Kind::kFailed;
    record.position = document.id.position;
    record.check = document.id.check;
    record.score = document.score;
    record.hash = document.hash;
    segment_->weight += record.weight();
    if (current_.serials > 1) segment_->serial_counts.add(current_.doc_id, current_.serials);
    if (!layout_.texts.empty()) segment_->norms.push_back({.length = Norms::cut(current_.length)});
  }

  const SegmentLayout& layout_;
  Budget& budget_;
  std::shared_ptr<Segment> segment_;
  Inverter inverter_;
  struct {
    DocId doc_id = 0;
    Language language = {};
    const Field* field = nullptr;
    uint32_t values = 0;  // number of values that `field` has had so far
    uint32_t serials = 1;
    uint32_t position = 0;
    double length = 0;
    size_t bytes = sizeof(DocumentRecord);
  } current_;  // the document that is being added
};

}  // namespace

std::vector<KeyChange> net_changes(std::span<const Document> documents, Budget& budget) {
  constexpr size_t kFree = SIZE_MAX;
  std::vector<size_t> table(std::bit_ceil(2 * documents.size()), kFree);  // indexes into `changes`
  std::vector<KeyChange> changes;
  changes.reserve(documents.size());
  const auto slot_for = [&](KeyId id) -> size_t& {
    for (size_t at = id.position;; at++) {
      size_t& slot = table[at & (table.size() - 1)];
      if (slot == kFree || changes[slot].document->id == id) return slot;
    }
  };
  for (const Document& document : documents) {
    if (!budget.step(2)) break;
    if (document.kind == Document::Kind::kRenewed) continue;
    size_t& slot = slot_for(document.id);
    if (slot != kFree) {
      const Document*& earlier = changes[slot].document;
      const bool is_same = earlier->kind == document.kind && earlier->hash == document.hash;
      earlier = is_same ? &document : nullptr;
      if (is_same) continue;
    }
    changes.push_back({&document, slot != kFree});
    slot = changes.size() - 1;
  }
  std::erase_if(changes, [](const KeyChange& change) { return change.document == nullptr; });
  return changes;
}

std::vector<std::shared_ptr<Segment>> build_segments(const SegmentLayout& layout,
                                                     std::span<const KeyChange> changes,
                                                     Budget& budget) {
  std::vector<std::shared_ptr<Segment>> segments;
  while (!changes.empty() && budget.ok()) {
    size_t count = 0;
    for (size_t bytes = 0; count < changes.size() && bytes < kInputBytesMax; count++) {
      bytes += changes[count].document->bytes() + layout.index_missing.size();
    }
    SegmentBuilder builder(layout, count, budget);
    for (size_t i = 0; i < count && budget.step(5); i++) builder.add(*changes[i].document);
    segments.push_back(builder.finish());
    changes = changes.subspan(count);
  }
  return segments;
}

}  // namespace cobnut::search
