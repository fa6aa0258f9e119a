#include "search/index/index_batch.h"

#include <utility>

#include "search/index/key_table.h"
#include "search/index/merge.h"

namespace cobnut::search {

void add_renewals(std::span<const Document> documents, Renewals& renewals, Budget& budget) {
  for (const Document& document : documents) {
    if (document.kind == Document::Kind::kRenewed) {
      renewals[document.id] = document.expiry_ms;
    } else {
      renewals.erase(document.id);
    }
    if (!renewals.empty() && !budget.step(kStepsPerKeyLookup)) return;
  }
}

// Keeps the records, the table of keys and the vector stores in step.
class IndexBatch::Editor {
 public:
  Editor(Contents& next, KeyTable& keys) : next_(next), keys_(keys) {}

  void remove(KeyId id) {
    if (const auto old = next_.locate(id, keys_)) remove(*old);
  }

  void set_expiry(KeyId id, int64_t expiry_ms) {
    if (const auto at = next_.locate(id, keys_)) edit(*at).expiry_ms.set(expiry_ms);
  }

  // False: the key's published document differs in more than its expiry.
  bool renew(const Document& document) {
    const auto old = next_.locate(document.id, keys_);
    return old && renew(*old, document.hash, document.expiry_ms);
  }

  void add(const std::shared_ptr<Segment>& segment, std::span<const Addition> additions) {
    constexpr DocId kPrefetchAhead = 4;
    const uint32_t part = next_.parts.size();
    next_.add(segment);
    for (DocId doc_id = 0; doc_id < segment->size(); doc_id++) {
      const DocId ahead = doc_id + kPrefetchAhead;
      if (ahead < segment->size()) keys_.prefetch_for(segment->records[ahead].id());
      add({part, doc_id}, additions[doc_id]);
    }
  }

 private:
  void add(DocAddress at, const Addition& addition) {
    const DocumentRecord& record = next_.record_at(at);
    if (const auto old = next_.locate(record.id(), keys_)) {
      const bool may_stay = !addition.is_rewrite && !record.failed;
      if (may_stay && renew(*old, record.hash, record.expiry_ms.get())) return kill(at);
      remove(*old);
    }
    keys_.add(record.id(), record.serial);
    for (const Code& code : addition.codes) {
      next_.vectors[code.store].store->add(record.serial + code.number, code.vector);
    }
  }

  bool renew(DocAddress at, uint64_t hash, int64_t expiry_ms) {
    if (!next_.record_at(at).has_values(hash)) return false;
    edit(at).expiry_ms.set(expiry_ms);
    return true;
  }

  void remove(DocAddress at) {
    const DocumentRecord& record = next_.record_at(at);
    keys_.remove(record.id(), record.serial);
    for (const Contents::Vectors& field : next_.vectors) {
      for (uint32_t i = 0; i < next_.serials_at(at); i++) field.store->remove(record.serial + i);
    }
    kill(at);
  }

  void kill(DocAddress at) {
    edit(at).died.set(next_.version);
    next_.count_dead(at);
  }

  DocumentRecord& edit(DocAddress at) {
    const LiveSegment& part = next_.parts[at.part];
    if (part.merge != nullptr) part.merge->note_change(*part.segment, at.doc_id);
    return part.segment->records[at.doc_id];
  }

  Contents& next_;
  KeyTable& keys_;
};

void IndexBatch::build(const Contents& contents, std::span<const KeyChange> changes,
                       Budget& budget) {
  const SegmentLayout& layout = *contents.layout;
  for (auto& segment : build_segments(layout, changes, budget)) {
    segments_.push_back(std::move(segment));
  }
  additions_.reserve(additions_.size() + changes.size());
  for (const auto& [document, is_rewrite] : changes) {
    additions_.push_back({is_rewrite});
    if (layout.vectors.empty() || document->kind == Document::Kind::kFailed) continue;
    for (const FieldValue value : document->values) {
      const Field& field = layout.definition->fields[value.field];
      if (field.type != FieldType::kVector || field.no_index || value.is_null) continue;
      if (!budget.step(field.vector.dimensions)) return;
      std::vector<Code>& codes = additions_.back().codes;
      const uint32_t store = layout.column_of[value.field];
      const uint32_t number =
          codes.empty() || codes.back().store != store ? 0 : codes.back().number + 1;
      codes.push_back({store, number, contents.vectors[store].store->encode(value.bytes)});
    }
  }
}

void IndexBatch::apply(Contents& next, KeyTable& keys) {
  next.version++;
  Editor editor(next, keys);
  for (const KeyId id : removals_) editor.remove(id);

  std::vector<KeyChange> overtaken;
  for (const Document& document : unchanged_) {
    if (!editor.renew(document)) overtaken.push_back({&document});
  }
  Budget never_rests;
  build(next, overtaken, never_rests);

  std::span<const Addition> additions = additions_;
  for (const std::shared_ptr<Segment>& segment : segments_) {
    editor.add(segment, additions);
    additions = additions.subspan(segment->size());
  }
  for (const auto& [id, expiry_ms] : renewals) editor.set_expiry(id, expiry_ms);
  for (Contents::Vectors& field : next.vectors) field.pin = field.store->commit();
  next.last_published = next.last_serial;
  next.drop_dead_parts();
}

}  // namespace cobnut::search
