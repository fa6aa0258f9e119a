#include "search/segment/builder.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/assert.h"
#include "base/hash.h"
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

// Collects the terms of some documents, and turns them into the dictionary of their segment.
// Cost: a hash lookup for each occurrence, and one sort of the distinct terms.
class Inverter {
 public:
  Inverter(const SegmentLayout& layout, Budget& budget) : layout_(layout), budget_(budget) {
    const size_t terms_expected = layout.texts.empty() ? 16 : 128;  // in one document
    texts_.reserve(16 * terms_expected);
    terms_.reserve(terms_expected);
    occurrences_.reserve(terms_expected);
    table_.assign(2 * terms_expected, kNone);
  }

  // Documents ascend, and so do the positions in each. Only words have a field and a position.
  void add(TermSpace space, Bytes text, DocId doc_id, FieldNumber field = 0,
           uint32_t position = 0) {
    const auto occurrence = static_cast<uint32_t>(occurrences_.size());
    occurrences_.push_back({doc_id, position, kNone, field});

    const auto offset = static_cast<uint32_t>(texts_.size());
    texts_.append(space.prefix()).append(text);
    const Bytes term = Bytes(texts_).substr(offset);
    const auto hash = static_cast<uint32_t>(keyed_hash(term));
    uint32_t& slot = slot_for(term, hash);
    if (slot != kNone) {
      texts_.erase(offset);
      occurrences_[terms_[slot].last].next = occurrence;
      terms_[slot].last = occurrence;
      return;
    }
    slot = static_cast<uint32_t>(terms_.size());
    terms_.push_back(
        {head_of(term), offset, static_cast<uint32_t>(term.size()), hash, occurrence, occurrence});
    if (2 * terms_.size() > table_.size()) grow_table();
  }

  // It also sets each `frequency_max`.
  Terms finish(std::span<Norms> norms) {
    std::sort(terms_.begin(), terms_.end(), stepping(budget_, [this](const Term& a, const Term& b) {
                return a.head != b.head ? a.head < b.head : text_of(a) < text_of(b);
              }));
    TermsWriter writer(texts_.size() + 4 * (terms_.size() + occurrences_.size()));
    for (const Term& term : terms_) {
      if (!budget_.step(5)) break;
      if (TermSpace::is_word(text_of(term))) {
        write_word(term, writer, norms);
      } else {
        write_tag(term, writer);
      }
      writer.end_term(text_of(term));
    }
    return writer.finish(budget_);
  }

 private:
  static constexpr uint32_t kNone = UINT32_MAX;

  struct Term {
    uint64_t head;
    uint32_t offset, size;  // where the term's text lies in texts_
    uint32_t hash;
    uint32_t first, last;  // indexes into occurrences_
  };
  struct Occurrence {
    DocId doc_id;
    uint32_t position;
    uint32_t next;  // the next occurrence of the same term
    FieldNumber field;
  };

  Bytes text_of(const Term& term) const { return {texts_.data() + term.offset, term.size}; }
  uint32_t& slot_for(Bytes text, uint32_t hash) {
    for (size_t at = hash;; at++) {
      uint32_t& slot = table_[at & (table_.size() - 1)];
      if (slot == kNone) return slot;
      if (terms_[slot].hash == hash && same_bytes(text_of(terms_[slot]), text)) return slot;
    }
  }

  void grow_table() {
    table_.assign(4 * table_.size(), kNone);
    for (uint32_t i = 0; i < terms_.size(); i++) {
      slot_for(text_of(terms_[i]), terms_[i].hash) = i;
      budget_.step();
    }
  }

  void write_tag(const Term& term, TermsWriter& writer) {
    DocId last = kNoDocId;
    for (uint32_t at = term.first; at != kNone && budget_.step(); at = occurrences_[at].next) {
      if (occurrences_[at].doc_id == last) continue;
      last = occurrences_[at].doc_id;
      writer.add_posting(last, {});
    }
  }

  void write_word(const Term& term, TermsWriter& writer, std::span<Norms> norms) {
    const Bytes word = text_of(term).substr(TermSpace::kBytes);
    const bool only_marks_positions = word == kJoinedTerm || word == kFillerTerm;
    std::string encoded;
    for (uint32_t at = term.first; at != kNone; encoded.clear()) {
      const DocId doc_id = occurrences_[at].doc_id;
      uint32_t position = 0;
      double frequency = 0;
      for (; at != kNone && occurrences_[at].doc_id == doc_id; at = occurrences_[at].next) {
        const Occurrence& occurrence = occurrences_[at];
        layout_.put_occurrence(encoded, occurrence.position - position, occurrence.field);
        position = occurrence.position;
        frequency += layout_.definition->fields[occurrence.field].weight;
        budget_.step();
      }
      writer.add_posting(doc_id, encoded);
      if (only_marks_positions) continue;
      norms[doc_id].frequency_max = std::max(norms[doc_id].frequency_max, Norms::cut(frequency));
    }
  }

  const SegmentLayout& layout_;
  Budget& budget_;
  std::string texts_;
  std::vector<Term> terms_;
  std::vector<Occurrence> occurrences_;
  std::vector<uint32_t> table_;  // indexes into terms_; its size is a power of two
};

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
