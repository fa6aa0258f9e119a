#include "search/match/matcher.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "search/explain/profiler.h"
#include "search/match/doc_iterator.h"
#include "search/match/neighbours.h"
#include "search/segment/builder.h"
#include "search/vector/exact.h"

namespace cobnut::search {

class Matcher::Search {
 public:
  Search(IndexSnapshot snapshot, const QueryNode& root, MatchOptions options, Budget& budget)
      : snapshot_(std::move(snapshot)),
        options_(std::move(options)),
        budget_(budget),
        memory_(budget),
        visibility_{*snapshot_, options_.now_ms, options_.slots},
        scoring_(options_.scorer, options_.tanh_factor, options_.scores_tags, *snapshot_),
        root_(look_up(root, *snapshot_, scoring_, options_.profiles, memory_, budget)) {
    if (options_.keys) {
      std::sort(options_.keys->begin(), options_.keys->end(), stepping(budget, std::less<>()));
    }
    // A range that every match must lie in comes last, so that all the rest can be its filter.
    std::vector<Clause*> required;
    resolve_ranges(root_, &required);
    for (Clause* range : required) resolve_range(*range, range != &root_);
    if (options_.profiles != nullptr) estimate_leaves(root_);
    if (scoring_.divides_by_best()) find_best_score();
  }

  void for_each(const Visit& visit) {
    for_each_iterator(root_, [&](DocIterator& iterator, const IteratorContext& context) {
      for_each_doc_id(iterator, context, [&](DocId doc_id) {
        if (!visibility_.admits(context.segment.records[doc_id])) return;
        visit({&context.segment, doc_id, score(iterator, context.segment, doc_id)});
      });
    });
  }

  std::vector<Neighbour> nearest(const VectorQuery& knn, uint64_t k) {
    Reservation memory(budget_);
    const bool is_filtered = root_.node->kind != QueryNode::Kind::kAll || options_.keys;
    std::vector<Neighbour> found = search_for(knn, is_filtered, memory).nearest(k);
    if (!scoring_.is_zero()) add_scores(found);
    if (!budget_.ok()) return {};
    std::sort(found.begin(), found.end(), stepping(budget_, is_nearer));
    return found;
  }

  std::optional<double> distance(const VectorQuery& range, const Match& match) const {
    for (const Clause* clause : ranges_) {
      if (!budget_.step() || clause->node->vector.get() != &range) continue;
      const std::vector<Neighbour>& all = *clause->neighbours;
      const auto found = std::lower_bound(all.begin(), all.end(), Neighbour{match, 0}, is_older);
      if (found != all.end() && found->match.serial() == match.serial()) return found->distance;
    }
    return std::nullopt;
  }

  bool test(const Document& document) {
    if (document.kind != Document::Kind::kIndexed || !is_listed(document.id)) return false;
    const KeyChange change{&document};
    auto segments = build_segments(*snapshot_->layout, {&change, 1}, budget_);
    if (!budget_.ok()) return false;
    const auto alone = std::make_shared<Contents>(Contents{.layout = snapshot_->layout});
    alone->add(std::move(segments.front()));

    MatchOptions options{options_.now_ms, options_.slots};
    options.measure = [&](const VectorQuery& query, std::span<Neighbour> candidates) {
      candidates.front().distance = distance_of(*alone->layout->definition, query, document);
    };
    bool matches = false;
    Search search(alone, *root_.node, std::move(options), budget_);
    search.for_each([&](const Match&) { matches = true; });
    return matches;
  }

 private:
  static bool is_older(const Neighbour& a, const Neighbour& b) {
    return a.match.serial() < b.match.serial();
  }

  template <typename Use>
  void for_each_iterator(const Clause& clause, Use use) {
    for (uint32_t part = 0; part < snapshot_->parts.size(); part++) {
      const IteratorContext context{part, *snapshot_->parts[part].segment, scoring_, budget_};
      if (const DocIteratorPtr iterator = iterate(clause, context)) use(*iterator, context);
    }
  }

  template <typename Use>
  void for_each_doc_id(DocIterator& iterator, const IteratorContext& context, Use use) {
    DocId doc_id = iterator.seek(0);
    for (; doc_id != kNoDocId && budget_.step(2); doc_id = iterator.seek(doc_id + 1)) {
      if (!options_.keys || is_listed(context.segment.records[doc_id].id())) use(doc_id);
    }
  }

  bool is_listed(KeyId id) const {
    return !options_.keys || std::binary_search(options_.keys->begin(), options_.keys->end(), id);
  }

  double score(DocIterator& iterator, const Segment& segment, DocId doc_id) const {
    if (scoring_.is_zero()) return 0;
    double total = scoring_.of_document(iterator.score(doc_id), segment.records[doc_id].score,
                                        segment.norms_of(doc_id));
    if (scoring_.penalizes_distance()) total /= iterator.distance_penalty();
    if (best_score_ > 0) total /= best_score_;
    return std::isnan(total) ? 0 : total;  // infinite weights must not break the order of rows
  }

  // An intersection may never come to a leaf, so each is asked by itself.
  void estimate_leaves(const Clause& clause) {
    if (!budget_.ok()) return;
    for (const Clause& child : clause.children) estimate_leaves(child);
    if (!clause.children.empty()) return;
    uint64_t& sum = clause.profile->estimate.emplace(0);
    for_each_iterator(
        clause, [&](DocIterator& iterator, const IteratorContext&) { sum += iterator.size_hint; });
  }

  void find_best_score() {
    double best = 0;
    for_each([&](const Match& match) { best = std::max(best, match.score); });
    best_score_ = best;
  }

  void add_scores(std::vector<Neighbour>& neighbours) {
    std::sort(neighbours.begin(), neighbours.end(), stepping(budget_, is_older));
    auto next = neighbours.begin();
    for_each_iterator(root_, [&](DocIterator& iterator, const IteratorContext& context) {
      for (; next != neighbours.end() && next->match.segment == &context.segment; ++next) {
        Match& match = next->match;
        if (!budget_.step(2) || !iterator.contains(match.doc_id)) return;
        match.score = score(iterator, context.segment, match.doc_id);
      }
    });
  }

  // Ranges that only intersections lead to are put into `required` instead.
  void resolve_ranges(Clause& clause, std::vector<Clause*>* required) {
    const QueryNode::Kind kind = clause.node->kind;
    if (kind == QueryNode::Kind::kVectorRange) {
      required != nullptr ? required->push_back(&clause) : resolve_range(clause, false);
    }
    for (Clause& child : clause.children) {
      resolve_ranges(child, kind == QueryNode::Kind::kAnd ? required : nullptr);
    }
  }

  void resolve_range(Clause& range, bool is_filtered) {
    if (!budget_.ok()) return;
    const Stopwatch watch(range.profile ? &range.profile->lookup_us : nullptr);
    Reservation memory(budget_);
    std::vector<Neighbour> found =
        search_for(*range.node->vector, is_filtered, memory).within_radius();
    if (!memory_.take(found.capacity() * sizeof(Neighbour))) return;
    std::sort(found.begin(), found.end(), stepping(budget_, is_older));
    range.neighbours = std::move(found);
    ranges_.push_back(&range);
  }

  NeighbourSearch search_for(const VectorQuery& query, bool is_filtered, Reservation& memory) {
    return {query, visibility_, is_filtered ? std::optional(prefilter(memory)) : std::nullopt,
            options_.measure, budget_};
  }

  Prefilter prefilter(Reservation& memory) {
    Prefilter passed;
    passed.parts.resize(snapshot_->parts.size());
    for_each_iterator(root_, [&](DocIterator& iterator, const IteratorContext& context) {
      if (!memory.take(context.segment.size() / 8)) return;
      DocIdSet& set = passed.parts[context.part].emplace(context.segment.size());
      for_each_doc_id(iterator, context, [&](DocId doc_id) {
        set.add(doc_id);
        passed.count++;
      });
    });
    return passed;
  }

  const IndexSnapshot snapshot_;
  MatchOptions options_;
  Budget& budget_;
  Reservation memory_;
  const Visibility visibility_;
  const Scoring scoring_;
  Clause root_;
  std::vector<const Clause*> ranges_;
  double best_score_ = 0;  // only for BM25STD.NORM
};

Matcher::Matcher(IndexSnapshot snapshot, const QueryNode& root, MatchOptions options,
                 Budget& budget)
    : search_(std::make_unique<Search>(std::move(snapshot), root, std::move(options), budget)) {}

Matcher::~Matcher() = default;

void Matcher::for_each(const Visit& visit) { search_->for_each(visit); }

std::vector<Neighbour> Matcher::nearest(const VectorQuery& knn, uint64_t k) {
  return search_->nearest(knn, k);
}

std::optional<double> Matcher::distance(const VectorQuery& range, const Match& match) const {
  return search_->distance(range, match);
}

bool Matcher::test(const Document& document) { return search_->test(document); }

double distance_of(const Definition& definition, const VectorQuery& query,
                   const Document& document) {
  double nearest = NAN;
  if (document.kind != Document::Kind::kIndexed) return nearest;
  const VectorOptions& options = definition.fields[query.field].vector;
  for (const FieldValue value : document.values) {
    if (value.field != query.field || value.is_null) continue;
    nearest = std::fmin(nearest, exact_distance(options, query.vector, value.bytes));
  }
  return nearest;
}

}  // namespace cobnut::search
