#include "search/match/listings.h"

#include <algorithm>

#include "search/index/contents.h"

namespace cobnut::search {
namespace {

bool has_visible(const Segment& segment, Bytes list, const Visibility& visibility, Budget& budget) {
  for (PostingsReader postings(list, false); !postings.ended() && budget.step(2); postings.next()) {
    if (visibility.admits(segment.records[postings.doc_id()])) return true;
  }
  return false;
}

}  // namespace

std::vector<std::string> tag_values(const IndexSnapshot& snapshot, FieldNumber field,
                                    int64_t now_ms, const Slots* slots, Budget& budget) {
  const Visibility visibility{*snapshot, now_ms, slots};
  const TermSpace space = TermSpace::tags(field);
  std::vector<TermsReader> readers;  // one for each part
  readers.reserve(snapshot->parts.size());
  for (const LiveSegment& part : snapshot->parts)
    readers.emplace_back(part.segment->terms, space.prefix());
  const auto is_before = [](const TermsReader& a, const TermsReader& b) {
    return !a.ended() && (b.ended() || a.term() < b.term());
  };

  std::vector<std::string> tags;
  while (!readers.empty() && budget.step(readers.size())) {
    const auto least = std::min_element(readers.begin(), readers.end(), is_before);
    if (least->ended()) break;
    const Segment& segment = *snapshot->parts[least - readers.begin()].segment;
    const Bytes tag = least->term().substr(TermSpace::kBytes);
    const bool is_new = tags.empty() || tags.back() != tag;
    if (is_new && has_visible(segment, least->postings(), visibility, budget)) {
      budget.take(2 * sizeof(std::string) + tag.size());
      tags.emplace_back(tag);
    }
    budget.step(tag.size() / 32);
    least->next();
  }
  return tags;
}

std::vector<KeyId> failed_documents(const IndexSnapshot& snapshot, int64_t now_ms, Budget& budget) {
  const Visibility visibility{*snapshot, now_ms, nullptr};
  const std::string term = TermSpace::failed().term({});
  std::vector<KeyId> ids;
  for (const LiveSegment& part : snapshot->parts) {
    const Bytes list = part.segment->terms.find(term, keyed_hash(term));
    if (list.empty()) continue;
    for (PostingsReader failed(list, false); !failed.ended() && budget.step(2); failed.next()) {
      const DocumentRecord& record = part.segment->records[failed.doc_id()];
      if (visibility.has(record) && budget.take(sizeof(KeyId))) ids.push_back(record.id());
    }
  }
  return ids;
}

}  // namespace cobnut::search
