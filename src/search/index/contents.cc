#include "search/index/contents.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "search/index/key_table.h"

namespace cobnut::search {

LiveSegment::LiveSegment(std::shared_ptr<Segment> numbered)
    : segment(std::move(numbered)), first_serial(segment->records.front().serial) {}

void LiveSegment::count_dead(DocId doc_id) {
  ASSERT(!is_all_dead());
  dead++;
  dead_weight += segment->records[doc_id].weight();
}

size_t LiveSegment::dead_bytes() const {
  return dead == 0 ? 0 : segment->bytes() * dead_weight / segment->weight;
}

bool Contents::hides(const DocumentRecord& record) const {
  return record.serial <= last_published && replaced.contains(record.id());
}

std::optional<DocAddress> Contents::locate(Serial serial) const {
  const auto later = std::partition_point(parts.begin(), parts.end(), [&](const LiveSegment& part) {
    return part.first_serial <= serial;
  });
  if (later == parts.begin()) return std::nullopt;
  const DocId doc_id = later[-1].segment->find(serial);
  if (doc_id == kNoDocId) return std::nullopt;
  return DocAddress{static_cast<uint32_t>(later - parts.begin() - 1), doc_id};
}

std::optional<DocAddress> Contents::locate(KeyId id, const KeyTable& keys) const {
  std::optional<DocAddress> at;
  const bool found = keys.find(id, [&](Serial serial) {
    at = locate(serial);
    return at && record_at(*at).id() == id;
  });
  return found ? at : std::nullopt;
}

IndexStats Contents::stats() const {
  IndexStats sum{.documents = documents,
                 .last_serial = last_serial,
                 .segments = parts.size(),
                 .key_bytes = key_bytes};
  for (const LiveSegment& part : parts) {
    const Segment& segment = *part.segment;
    sum.terms += segment.terms.words();
    sum.records += segment.entries;
    sum.dead_bytes += part.dead_bytes();
    sum.term_bytes += segment.term_bytes;
    sum.column_bytes += segment.column_bytes;
    sum.document_bytes += segment.document_bytes;
  }
  for (const Vectors& field : vectors) {
    const VectorStats store = field.store->stats();
    sum.tail_vectors += store.tail;
    sum.dead_bytes += store.bytes_dead;
    sum.vector_bytes += store.bytes;
  }
  sum.bytes =
      sum.term_bytes + sum.column_bytes + sum.document_bytes + sum.key_bytes + sum.vector_bytes;
  return sum;
}

void Contents::add(std::shared_ptr<Segment> segment) {
  for (DocId doc_id = 0; doc_id < segment->size(); doc_id++) {
    DocumentRecord& record = segment->records[doc_id];
    record.serial = last_serial + 1;
    last_serial += segment->serials_of(doc_id);
    documents += record.failed ? 0 : 1;
  }
  for (const Norms& norms : segment->norms) length += norms.length;
  parts.emplace_back(std::move(segment));
}

void Contents::count_dead(DocAddress at) {
  LiveSegment& part = parts[at.part];
  part.count_dead(at.doc_id);
  documents -= record_at(at).failed ? 0 : 1;
  length -= part.segment->norms_of(at.doc_id).length;
}

void Contents::drop_dead_parts() {
  std::erase_if(parts, [](const LiveSegment& part) { return part.is_all_dead() && !part.merge; });
}

}  // namespace cobnut::search
