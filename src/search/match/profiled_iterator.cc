#include "search/match/profiled_iterator.h"

#include <memory>
#include <utility>

#include "search/explain/profiler.h"

namespace cobnut::search {
namespace {

class ProfiledIterator final : public DocIterator {
 public:
  // It takes the weight over, so that later factors are rounded in the same order.
  ProfiledIterator(DocIteratorPtr inner, IteratorProfile& profile)
      : inner_(std::move(inner)), profile_(profile) {
    weight = std::exchange(inner_->weight, 1);
    size_hint = inner_->size_hint;
  }

  DocId seek(DocId target) override {
    const Stopwatch watch(&profile_.time_us);
    const DocId found = inner_->seek(target);
    count_read(found != kNoDocId);
    return found;
  }

  bool contains(DocId doc_id) override {
    const Stopwatch watch(&profile_.time_us);
    const bool matches = inner_->contains(doc_id);
    count_read(matches);
    return matches;
  }

  void add_positions(Positions& positions) override { inner_->add_positions(positions); }
  double distance_penalty() override { return inner_->distance_penalty(); }

 private:
  double unweighted_score(DocId doc_id) override { return inner_->score(doc_id); }

  void count_read(bool matches) {
    profile_.reads++;
    if (matches) profile_.matches++;
  }

  const DocIteratorPtr inner_;
  IteratorProfile& profile_;
};

}  // namespace

DocIteratorPtr profiled(DocIteratorPtr iterator, IteratorProfile& profile) {
  return std::make_unique<ProfiledIterator>(std::move(iterator), profile);
}

}  // namespace cobnut::search
