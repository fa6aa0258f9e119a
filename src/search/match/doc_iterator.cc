#include "search/match/doc_iterator.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "search/explain/profiler.h"
#include "search/segment/doc_id_set.h"
#include "search/text/tokenizer.h"

namespace cobnut::search {
namespace {

constexpr size_t kStepsPerIterator = 8;
constexpr size_t kProbedMax = 16;  // more children are cheaper to keep in a heap or a set

// What intersections and unions share: they describe a document by the children that match it.
class Compound : public DocIterator {
 public:
  void add_positions(Positions& positions) override {
    for (DocIterator* child : matching_) child->add_positions(positions);
  }
  double distance_penalty() override {
    positions_.clear();
    return gather_positions().distance_penalty();
  }

 protected:
  Compound(std::vector<DocIteratorPtr> children, bool takes_best, Budget& budget)
      : children_(std::move(children)),
        budget_(budget),
        positions_(budget),
        takes_best_(takes_best) {}

  Positions& gather_positions() {
    for (DocIterator* child : matching_) {
      child->add_positions(positions_);
      positions_.end_operand();
    }
    return positions_;
  }

  std::vector<DocIteratorPtr> children_;
  std::vector<DocIterator*> matching_;  // in the query's order
  Budget& budget_;
  Positions positions_;

 private:
  double unweighted_score(DocId doc_id) override {
    double total = 0;
    for (DocIterator* child : matching_) {
      const double own = child->score(doc_id);
      total = takes_best_ ? std::max(total, own) : total + own;
    }
    return total;
  }

  bool takes_best_;
};

class Intersection final : public Compound {
 public:
  Intersection(std::vector<DocIteratorPtr> children, const QueryNode& node,
               const IteratorContext& context)
      : Compound(std::move(children), false, context.budget),
        node_(node),
        segment_(context.segment) {
    for (const DocIteratorPtr& child : children_) matching_.push_back(child.get());
    std::sort(children_.begin(), children_.end(),
              stepping(budget_, [](auto& a, auto& b) { return a->size_hint < b->size_hint; }));
    size_hint = children_[0]->size_hint;
    if (node.slop == QueryNode::kAnySlop) return;
    leave_uncounted(kFillerTerm);
    if (!node.is_phrase || node.slop > 0) leave_uncounted(kJoinedTerm);
  }

  DocId seek(DocId target) override {
    for (; budget_.step(); target++) {
      target = children_[0]->seek(target);
      if (target == kNoDocId || others_contain(target)) return target;
    }
    return kNoDocId;
  }

  bool contains(DocId doc_id) override {
    return children_[0]->contains(doc_id) && others_contain(doc_id);
  }

 private:
  bool others_contain(DocId doc_id) {
    for (const DocIteratorPtr& child : std::span(children_).subspan(1)) {
      if (!budget_.step() || !child->contains(doc_id)) return false;
    }
    return !node_.constrains_positions() || are_near(doc_id);
  }

  void leave_uncounted(Bytes mark) {
    const std::string term = TermSpace::words().term(mark);
    const Bytes postings = segment_.terms.find(term, keyed_hash(term));
    if (!postings.empty()) uncounted_.emplace_back(postings, true);
  }

  bool are_near(DocId doc_id) {
    positions_.clear();
    for (PostingsReader& postings : uncounted_) {
      budget_.step(postings.seek(doc_id) / 2);
      if (postings.doc_id() != doc_id) continue;
      segment_.layout.for_each_occurrence(postings.occurrences(), [&](const Field&, uint32_t at) {
        if (budget_.step()) positions_.add(at);
      });
      positions_.end_uncounted();
    }
    Positions& all = gather_positions();
    return node_.in_order ? all.are_near_in_order(node_.slop) : all.are_near(node_.slop);
  }

  const QueryNode& node_;
  const Segment& segment_;
  std::vector<PostingsReader> uncounted_;  // the positions that the slop passes over
};

class Union final : public Compound {
 public:
  // The terms of a pattern count as one: the best gives the score.
  Union(std::vector<DocIteratorPtr> children, bool is_pattern, const IteratorContext& context)
      : Compound(std::move(children), is_pattern || context.scoring.takes_best_alternative(),
                 context.budget),
        is_pattern_(is_pattern) {
    for (uint32_t child = 0; child < children_.size(); child++) {
      size_hint += children_[child]->size_hint;
      behind_.push_back(child);
    }
  }

  DocId seek(DocId target) override {
    catch_up(target);
    if (ahead_.empty() || !budget_.ok()) return kNoDocId;
    const DocId doc_id = ahead_.front().first;
    take_matching(doc_id);
    return doc_id;
  }

  bool contains(DocId doc_id) override {
    if (children_.size() > kProbedMax) {
      catch_up(doc_id);
      take_matching(doc_id);
    } else {
      matching_.clear();
      for (const DocIteratorPtr& child : children_) {
        if (budget_.step() && child->contains(doc_id)) matching_.push_back(child.get());
      }
    }
    return !matching_.empty();
  }

  double distance_penalty() override { return is_pattern_ ? 1 : Compound::distance_penalty(); }

 private:
  void catch_up(DocId target) {
    while (!ahead_.empty() && ahead_.front().first < target) pop();
    for (const uint32_t child : behind_) {
      if (!budget_.step(2)) break;
      const DocId doc_id = children_[child]->seek(target);
      if (doc_id == kNoDocId) continue;
      ahead_.emplace_back(doc_id, child);
      std::push_heap(ahead_.begin(), ahead_.end(), std::greater<>());
    }
    behind_.clear();
  }

  void take_matching(DocId doc_id) {
    matching_.clear();
    while (!ahead_.empty() && ahead_.front().first == doc_id) matching_.push_back(pop());
  }

  DocIterator* pop() {
    budget_.step(2);
    behind_.push_back(ahead_.front().second);
    std::pop_heap(ahead_.begin(), ahead_.end(), std::greater<>());
    ahead_.pop_back();
    return children_[behind_.back()].get();
  }

  std::vector<std::pair<DocId, uint32_t>> ahead_;  // a heap of children, by their next match
  std::vector<uint32_t> behind_;                   // the children that have to seek again
  bool is_pattern_;
};

// A negation or an optional clause. It probes its child, which may be null, for every document.
class Modifier final : public DocIterator {
 public:
  Modifier(DocIteratorPtr child, bool negates, const IteratorContext& context)
      : child_(std::move(child)), budget_(context.budget), negates_(negates) {
    size_hint = context.segment.size();
  }

  DocId seek(DocId target) override {
    for (; target < size_hint && budget_.step(); target++) {
      if (contains(target)) return target;
    }
    return kNoDocId;
  }

  bool contains(DocId doc_id) override {
    child_matches_ = child_ != nullptr && budget_.step() && child_->contains(doc_id);
    return !negates_ || !child_matches_;
  }

  void add_positions(Positions& positions) override {
    if (child_matches_) child_->add_positions(positions);
  }

 private:
  double unweighted_score(DocId doc_id) override {
    return child_matches_ ? child_->score(doc_id) : 0;
  }

  DocIteratorPtr child_;
  Budget& budget_;
  bool negates_, child_matches_ = false;
};

// Many negations as one. The documents of the rare ones go into a set, so that each of these costs
// only its own matches. The others are probed.
class Exclusion final : public DocIterator {
 public:
  // At most so many `candidates` will be tested.
  Exclusion(std::span<const Clause* const> negations, size_t candidates,
            const IteratorContext& context)
      : excluded_(context.segment.size()), budget_(context.budget), memory_(context.budget) {
    size_hint = context.segment.size();
    memory_.take(size_hint / 8);
    for (const Clause* negation : negations) {
      DocIteratorPtr child = iterate(negation->children[0], context);
      if (child == nullptr) continue;
      const bool is_rare = child->size_hint * kProbedMax <= candidates;
      is_rare ? exclude(*child) : probed_.push_back(std::move(child));
    }
  }

  DocId seek(DocId target) override {
    while (target < size_hint && budget_.step() && !contains(target)) target++;
    return target < size_hint && budget_.ok() ? target : kNoDocId;
  }

  bool contains(DocId doc_id) override {
    const auto lacks = [&](auto& child) { return budget_.step() && !child->contains(doc_id); };
    return !excluded_.contains(doc_id) && std::ranges::all_of(probed_, lacks);
  }

 private:
  double unweighted_score(DocId) override { return 0; }

  void exclude(DocIterator& child) {
    for (DocId at = child.seek(0); at != kNoDocId && budget_.step(); at = child.seek(at + 1))
      excluded_.add(at);
  }

  DocIdSet excluded_;
  std::vector<DocIteratorPtr> probed_;
  Budget& budget_;
  Reservation memory_;
};

// The wrapper by which FT.PROFILE measures an iterator. It matches and scores exactly as that one.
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

// Walks `~a ~b` as `~(a | b)`. Both score alike where scores add up and positions do not matter.
DocIteratorPtr iterate_optionals(std::span<const Clause* const> optionals,
                                 const IteratorContext& context) {
  std::vector<DocIteratorPtr> children;
  for (const Clause* optional : optionals) {
    if (DocIteratorPtr child = iterate(optional->children[0], context)) {
      child->weight *= optional->node->weight;
      children.push_back(std::move(child));
    }
  }
  return std::make_unique<Modifier>(std::make_unique<Union>(std::move(children), false, context),
                                    false, context);
}

DocIteratorPtr iterate_intersection(const Clause& clause, const IteratorContext& context) {
  const bool is_wide = clause.children.size() > kProbedMax;
  const bool joins_optionals = is_wide && !clause.node->constrains_positions() &&
                               !context.scoring.penalizes_distance() &&
                               !context.scoring.takes_best_alternative();
  std::vector<DocIteratorPtr> children;
  std::vector<const Clause*> negations, optionals;
  size_t candidates = context.segment.size();
  for (const Clause& child : clause.children) {
    if (is_wide && child.node->kind == QueryNode::Kind::kNot) {
      negations.push_back(&child);
    } else if (joins_optionals && child.node->kind == QueryNode::Kind::kOptional) {
      optionals.push_back(&child);
    } else {
      if (children.emplace_back(iterate(child, context)) == nullptr) return nullptr;
      candidates = std::min(candidates, children.back()->size_hint);
    }
  }
  if (!negations.empty())
    children.push_back(std::make_unique<Exclusion>(negations, candidates, context));
  if (!optionals.empty()) children.push_back(iterate_optionals(optionals, context));
  if (children.empty()) return nullptr;
  return std::make_unique<Intersection>(std::move(children), *clause.node, context);
}

DocIteratorPtr iterate_union(const Clause& clause, const IteratorContext& context) {
  std::vector<DocIteratorPtr> children;
  for (const Clause& child : clause.children) {
    if (DocIteratorPtr iterator = iterate(child, context)) children.push_back(std::move(iterator));
  }
  if (children.empty()) return nullptr;
  // A lone child must not bring its own penalty, or a score would depend on the segment.
  if (children.size() == 1 && !context.scoring.penalizes_distance()) return std::move(children[0]);
  return std::make_unique<Union>(std::move(children), false, context);
}

DocIteratorPtr iterate_terms(const Clause& clause, const IteratorContext& context) {
  auto list = std::partition_point(clause.lists.begin(), clause.lists.end(),
                                   [&](auto& earlier) { return earlier.part < context.part; });
  std::vector<DocIteratorPtr> children;
  for (; list != clause.lists.end() && list->part == context.part; ++list) {
    if (!context.budget.step(kStepsPerIterator)) return nullptr;
    children.push_back(iterate_postings(clause, *list, context));
  }
  if (children.empty()) return nullptr;
  if (children.size() == 1) return std::move(children[0]);
  return std::make_unique<Union>(std::move(children), true, context);
}

DocIteratorPtr iterate_unweighted(const Clause& clause, const IteratorContext& context) {
  using Kind = QueryNode::Kind;
  switch (const Kind kind = clause.node->kind) {
    case Kind::kNothing:
      break;
    case Kind::kAll:
      return iterate_all(context);
    case Kind::kAnd:
      return iterate_intersection(clause, context);
    case Kind::kOr:
      return iterate_union(clause, context);
    case Kind::kNot:
    case Kind::kOptional:
      return std::make_unique<Modifier>(iterate(clause.children[0], context), kind == Kind::kNot,
                                        context);
    case Kind::kTerm:
    case Kind::kTermPattern:
    case Kind::kTag:
    case Kind::kTagPattern:
    case Kind::kMissing:
      return iterate_terms(clause, context);
    case Kind::kNumbers:
    case Kind::kGeo:
      return iterate_numbers(*clause.node, context);
    case Kind::kVectorRange:
      return clause.neighbours ? iterate_neighbours(*clause.neighbours, context)
                               : iterate_all(context);
  }
  return nullptr;
}

}  // namespace

DocIteratorPtr iterate(const Clause& clause, const IteratorContext& context) {
  if (!context.budget.step(kStepsPerIterator)) return nullptr;
  DocIteratorPtr iterator = iterate_unweighted(clause, context);
  if (iterator == nullptr || iterator->size_hint == 0) return nullptr;
  iterator->weight *= clause.node->weight;
  if (clause.profile == nullptr) return iterator;
  return std::make_unique<ProfiledIterator>(std::move(iterator), *clause.profile);
}

}  // namespace cobnut::search
