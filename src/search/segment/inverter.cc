#include "search/segment/inverter.h"

#include <algorithm>

#include "base/hash.h"
#include "search/text/tokenizer.h"

namespace cobnut::search {

Inverter::Inverter(const SegmentLayout& layout, Budget& budget) : layout_(layout), budget_(budget) {
  const size_t terms_expected = layout.texts.empty() ? 16 : 128;  // in one document
  texts_.reserve(16 * terms_expected);
  terms_.reserve(terms_expected);
  occurrences_.reserve(terms_expected);
  table_.assign(2 * terms_expected, kNone);
}

void Inverter::add(TermSpace space, Bytes text, DocId doc_id, FieldNumber field,
                   uint32_t position) {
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

Terms Inverter::finish(std::span<Norms> norms) {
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

uint32_t& Inverter::slot_for(Bytes text, uint32_t hash) {
  for (size_t at = hash;; at++) {
    uint32_t& slot = table_[at & (table_.size() - 1)];
    if (slot == kNone) return slot;
    if (terms_[slot].hash == hash && same_bytes(text_of(terms_[slot]), text)) return slot;
  }
}

void Inverter::grow_table() {
  table_.assign(4 * table_.size(), kNone);
  for (uint32_t i = 0; i < terms_.size(); i++) {
    slot_for(text_of(terms_[i]), terms_[i].hash) = i;
    budget_.step();
  }
}

void Inverter::write_tag(const Term& term, TermsWriter& writer) {
  DocId last = kNoDocId;
  for (uint32_t at = term.first; at != kNone && budget_.step(); at = occurrences_[at].next) {
    if (occurrences_[at].doc_id == last) continue;
    last = occurrences_[at].doc_id;
    writer.add_posting(last, {});
  }
}

void Inverter::write_word(const Term& term, TermsWriter& writer, std::span<Norms> norms) {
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

}  // namespace cobnut::search
