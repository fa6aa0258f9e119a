#include "search/segment/terms.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/hash.h"
#include "base/prefetch.h"

namespace cobnut::search {
namespace {

constexpr size_t kBlockTerms = 8;
constexpr size_t kTypicalEntryBytes = 16;

struct TermEntry {
  explicit TermEntry(const char*& at)
      : shared(take_varint(at)), suffix(take_sized(at)), postings(take_sized(at)) {}

  size_t shared;
  Bytes suffix, postings;
};

size_t common_prefix(Bytes a, Bytes b) {
  return static_cast<size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

}  // namespace

void Terms::prefetch_for(uint64_t hash) const { prefetch(&table_[home_of(hash)]); }

Bytes Terms::find(Bytes term, uint64_t hash) const {
  for (size_t slot = home_of(hash); table_[slot] != 0; slot = after(slot)) {
    if ((table_[slot] & 255) != (hash & 255)) continue;
    const Bytes postings = find_in_block((table_[slot] >> 8) - 1, term);
    if (!postings.empty()) return postings;
  }
  return {};
}

Bytes Terms::find_in_block(size_t block, Bytes term) const {
  const char* at = entries_.data() + blocks_[block];
  size_t matched = 0;  // the bytes that `term` shares with the previous entry
  for (size_t i = 0; i < kBlockTerms && at != entries_.data() + entries_.size(); i++) {
    const TermEntry entry(at);
    if (entry.shared < matched) break;
    if (entry.shared > matched) continue;
    if (entry.suffix == term.substr(matched)) return entry.postings;
    matched += common_prefix(entry.suffix, term.substr(matched));
  }
  return {};
}

TermsReader::TermsReader(const Terms& terms, Bytes prefix)
    : at_(terms.entries_.data()), end_(at_ + terms.entries_.size()), prefix_(prefix) {
  const auto later =
      std::partition_point(terms.blocks_.begin(), terms.blocks_.end(), [&](uint32_t offset) {
        const char* block = at_ + offset;
        return TermEntry(block).suffix < prefix;
      });
  if (later != terms.blocks_.begin()) at_ += later[-1];
  take_entry();
  while (!ended() && term() < prefix) take_entry();
  end_beyond_prefix();
}

void TermsReader::next() {
  take_entry();
  end_beyond_prefix();
}

void TermsReader::take_entry() {
  postings_ = {};
  if (at_ == end_) return;
  const TermEntry entry(at_);
  size_ = entry.shared + entry.suffix.size();
  if (size_ > buffer_.size()) buffer_.resize(size_);
  entry.suffix.copy(buffer_.data() + entry.shared, entry.suffix.size());
  postings_ = entry.postings;
}

void TermsReader::end_beyond_prefix() {
  if (!term().starts_with(prefix_)) postings_ = {};
}

TermsWriter::TermsWriter(size_t bytes_expected) {
  terms_.entries_.reserve(bytes_expected);
  hashes_.reserve(bytes_expected / kTypicalEntryBytes);
}

void TermsWriter::end_term(Bytes term) {
  if (postings_.count() == 0) return;
  std::string& entries = terms_.entries_;
  const bool begins_block = hashes_.size() % kBlockTerms == 0;
  if (begins_block) terms_.blocks_.push_back(static_cast<uint32_t>(entries.size()));
  terms_.words_ += TermSpace::is_word(term) ? 1u : 0u;
  terms_.postings_ += postings_.count();

  const size_t shared = begins_block ? 0 : common_prefix(term, last_);
  put_varint(entries, shared);
  put_sized(entries, term.substr(shared));
  postings_.move_to(entries);
  hashes_.push_back(keyed_hash(term));
  last_ = term;
}

Terms TermsWriter::finish(Budget& budget) {
  constexpr size_t kPrefetchAhead = 8;
  ASSERT_OP(terms_.entries_.size(), <=, size_t{UINT32_MAX});
  ASSERT_OP(terms_.blocks_.size(), <, size_t{1} << 24);
  terms_.has_tag_variants_ = !last_.empty() && TermSpace::is_tag_variant(last_);  // they come last
  shrink(terms_.entries_, budget);
  shrink(terms_.blocks_, budget);
  terms_.table_.resize(hashes_.size() + hashes_.size() / 3 + 1);
  for (size_t i = 0; i < hashes_.size() && budget.step(2); i++) {
    if (i + kPrefetchAhead < hashes_.size()) terms_.prefetch_for(hashes_[i + kPrefetchAhead]);
    size_t slot = terms_.home_of(hashes_[i]);
    while (terms_.table_[slot] != 0) slot = terms_.after(slot);
    terms_.table_[slot] = static_cast<uint32_t>((i / kBlockTerms + 1) << 8 | (hashes_[i] & 255));
  }
  return std::move(terms_);
}

}  // namespace cobnut::search
