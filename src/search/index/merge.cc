#include "search/index/merge.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace cobnut::search {
namespace {

// The terms of one source that have not been merged yet.
struct TermStream {
  TermStream(const Terms& terms, const Renumbering& new_doc_ids)
      : reader(terms), renumbering(&new_doc_ids) {
    note_head();
  }

  void note_head() { head = reader.ended() ? UINT64_MAX : head_of(reader.term()); }

  void copy_postings(TermsWriter& writer, Budget& budget) const {
    PostingsReader postings(reader.postings(), TermSpace::is_word(reader.term()));
    for (; !postings.ended() && budget.step(); postings.next()) {
      const DocId doc_id = (*renumbering)[postings.doc_id()];
      if (doc_id != kNoDocId) writer.add_posting(doc_id, postings.occurrences());
    }
  }

  TermsReader reader;
  const Renumbering* renumbering;
  uint64_t head = 0;
};

// Finds the streams that stand at the least term. False: all have ended.
bool find_least(std::span<TermStream> streams, std::vector<TermStream*>& least) {
  uint64_t head = UINT64_MAX;
  for (const TermStream& stream : streams) head = std::min(head, stream.head);
  if (head == UINT64_MAX) return false;
  least.clear();
  for (TermStream& stream : streams) {
    if (stream.head != head) continue;
    const int order = least.empty() ? 0 : stream.reader.term().compare(least[0]->reader.term());
    if (order < 0) least.clear();
    if (order <= 0) least.push_back(&stream);
  }
  return true;
}

}  // namespace

Merge::Merge(std::span<LiveSegment> parts, uint64_t version) : version_(version) {
  sources_.reserve(parts.size());
  for (LiveSegment& part : parts) {
    ASSERT(part.merge == nullptr && !part.is_all_dead());
    part.merge = this;
    documents_ += part.segment->size() - part.dead;
    sources_.push_back({part.segment, DocIdSet(part.segment->size())});
  }
}

void Merge::run(Budget& budget) {
  merged_ = std::make_shared<Segment>(sources_.front().segment->layout, documents_);
  for (Source& source : sources_) copy_documents(source, budget);
  if (budget.ok()) merged_->terms = merge_terms(budget);
  if (budget.ok()) merged_->finish(budget);
  if (!budget.ok()) merged_ = nullptr;
}

void Merge::note_change(const Segment& segment, DocId doc_id) {
  for (Source& source : sources_) {
    if (source.segment.get() == &segment) source.changed.add(doc_id);
  }
}

void Merge::end(Contents& next) {
  const auto first = std::ranges::find(next.parts, this, &LiveSegment::merge);
  for (LiveSegment& part : std::span(first, sources_.size())) part.merge = nullptr;
  if (merged_ != nullptr) {
    ASSERT_EQ(merged_->size(), documents_);
    *first = LiveSegment(merged_);
    for (const Source& source : sources_) repeat_changes(source, *first);
    next.parts.erase(first + 1, first + sources_.size());
  }
  next.drop_dead_parts();
}

void Merge::copy_documents(Source& source, Budget& budget) {
  const Segment& from = *source.segment;
  source.renumbering.assign(from.size(), kNoDocId);
  for (DocId doc_id = 0; doc_id < from.size() && budget.step(2); doc_id++) {
    const DocumentRecord& record = from.records[doc_id];
    if (record.is_dead_at(version_)) continue;
    source.renumbering[doc_id] = merged_->size();
    merged_->records.push_back(record);
    merged_->weight += record.weight();
    if (!from.norms.empty()) merged_->norms.push_back(from.norms[doc_id]);
  }
  merged_->serial_counts.append(from.serial_counts, source.renumbering, budget);
  for (size_t i = 0; i < from.numbers.size(); i++) {
    merged_->numbers[i].append(from.numbers[i], source.renumbering, budget);
  }
  for (size_t i = 0; i < from.strings.size(); i++) {
    merged_->strings[i].append(from.strings[i], source.renumbering, budget);
  }
}

Terms Merge::merge_terms(Budget& budget) const {
  std::vector<TermStream> streams;
  streams.reserve(sources_.size());
  size_t bytes = 0;
  for (const Source& source : sources_) {
    streams.emplace_back(source.segment->terms, source.renumbering);
    bytes += source.segment->term_bytes;
  }
  TermsWriter writer(bytes + bytes / 8);  // gaps and skip entries may grow
  for (std::vector<TermStream*> least; budget.ok() && find_least(streams, least);) {
    for (const TermStream* stream : least) stream->copy_postings(writer, budget);
    writer.end_term(least[0]->reader.term());
    for (TermStream* stream : least) {
      budget.step(8 + (stream->reader.term().size() + stream->reader.postings().size()) / 32);
      stream->reader.next();
      stream->note_head();
    }
  }
  return writer.finish(budget);
}

// A document that changed was live after the merge began, so the new segment has it.
void Merge::repeat_changes(const Source& source, LiveSegment& merged) {
  for (DocId at = source.changed.seek(0); at != kNoDocId; at = source.changed.seek(at + 1)) {
    const DocId doc_id = source.renumbering[at];
    ASSERT(doc_id != kNoDocId);
    const DocumentRecord& original = source.segment->records[at];
    DocumentRecord& copy = merged.segment->records[doc_id];
    copy.expiry_ms.set(original.expiry_ms.get());
    copy.died.set(original.died.get());
    if (copy.died.get() != DocumentRecord::kAlive) merged.count_dead(doc_id);
  }
}

}  // namespace cobnut::search
