#include "search/segment/postings.h"

#include "base/assert.h"

namespace cobnut::search {
namespace {

bool is_one_varint(Bytes bytes) {
  const char* at = bytes.data();
  take_varint(at);
  return at == bytes.data() + bytes.size();
}

}  // namespace

void PostingsWriter::add(DocId doc_id, Bytes occurrences) {
  ASSERT(count_ == 0 || doc_id > last_);
  if (count_ > 0 && count_ % SkipEntry::kPostings == 0) {
    const SkipEntry skip{last_, static_cast<uint32_t>(postings_.size())};
    skips_.append(reinterpret_cast<const char*>(&skip), sizeof(skip));
  }
  const DocId gap = doc_id - last_;
  if (occurrences.empty()) {
    put_varint(postings_, gap);
  } else if (is_one_varint(occurrences)) {
    put_varint(postings_, 2 * gap);
    for (const char byte : occurrences) postings_ += byte;
  } else {
    put_varint(postings_, 2 * gap + 1);
    put_sized(postings_, occurrences);
  }
  last_ = doc_id;
  count_++;
}

void PostingsWriter::move_to(std::string& out) {
  ASSERT(count_ > 0);
  size_t count_bytes = 1;
  for (uint32_t rest = count_; rest > 127; rest >>= 7) count_bytes++;
  put_varint(out, count_bytes + skips_.size() + postings_.size());
  put_varint(out, count_);
  if (!skips_.empty()) out += skips_;
  out += postings_;
  skips_.clear();
  postings_.clear();
  count_ = last_ = 0;
}

void PostingsReader::skip_towards(DocId target) {
  const auto entry_of = [&](uint32_t block) {
    return load_as<SkipEntry>(skips_ + (block - 1) * sizeof(SkipEntry));
  };
  const uint32_t current = (taken_ - 1) / SkipEntry::kPostings;
  uint32_t block = current;
  // The stride doubles while it stays before the target, and halves when it does not.
  for (uint32_t stride = 1; stride > 0;) {
    const bool before =
        block + stride <= skip_count() && entry_of(block + stride).previous < target;
    if (before) block += stride;
    stride = before ? stride * 2 : stride / 2;
  }
  if (block == current) return;
  doc_id_ = entry_of(block).previous;
  at_ = first_posting() + entry_of(block).offset;
  taken_ = block * SkipEntry::kPostings;
}

}  // namespace cobnut::search
