#include "search/match/doc_iterator.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "search/match/leaf_iterators.h"
#include "search/segment/doc_id_set.h"
#include "search/text/tokenizer.h"

namespace cobnut::search {
namespace {

constexpr size_t kStepsPerWalker = 8;
constexpr size_t kProbedMax = 16;  // more children are cheaper to keep in a heap or a set

// What intersections and unions share: they describe a document by the children that match it.
class Compound : public Walker {
 public:
  void add_positions(Positions& positions) override {
    for (Walker* child : matching_) child->add_positions(positions);
  }
  double distance_penalty() override {
    positions_.clear();
    return gather_positions().distance_penalty();
  }

 protected:
  Compound(std::vector<WalkerPtr> children, bool takes_best, Budget& budget)
      : children_(std::move(children)),
        budget_(budget),
        positions_(budget),
        takes_best_(takes_best) {}

  Positions& gather_positions() {
    for (Walker* child : matching_) {
      child->add_positions(positions_);
      positions_.end_operand();
    }
    return positions_;
  }

  std::vector<WalkerPtr> children_;
  std::vector<Walker*> matching_;  // in the query's order
  Budget& budget_;
  Positions positions_;

 private:
  double unweighted_score(Ordinal ordinal) override {
    double total = 0;
    for (Walker* child : matching_) {
      const double own = child->score(ordinal);
      total = takes_best_ ? std::max(total, own) : total + own;
    }
    return total;
  }

  bool takes_best_;
};

class Intersection final : public Compound {
 public:
  Intersection(std::vector<WalkerPtr> children, const Node& node, const WalkContext& context)
      : Compound(std::move(children), false, context.budget),
        node_(node),
        segment_(context.segment) {
    for (const WalkerPtr& child : children_) matching_.push_back(child.get());
    std::sort(children_.begin(), children_.end(),
              stepping(budget_, [](auto& a, auto& b) { return a->estimate < b->estimate; }));
    estimate = children_[0]->estimate;
    if (node.slop == Node::kAnySlop) return;
    leave_uncounted(kFillerTerm);
    if (!node.is_phrase || node.slop > 0) leave_uncounted(kJoinedTerm);
  }

  Ordinal seek(Ordinal target) override {
    for (; budget_.step(); target++) {
      target = children_[0]->seek(target);
      if (target == kNoOrdinal || others_contain(target)) return target;
    }
    return kNoOrdinal;
  }

  bool contains(Ordinal ordinal) override {
    return children_[0]->contains(ordinal) && others_contain(ordinal);
  }

 private:
  bool others_contain(Ordinal ordinal) {
    for (const WalkerPtr& child : std::span(children_).subspan(1)) {
      if (!budget_.step() || !child->contains(ordinal)) return false;
    }
    return !node_.constrains_positions() || are_near(ordinal);
  }

  void leave_uncounted(Bytes mark) {
    const std::string term = TermSpace::words().term(mark);
    const Bytes postings = segment_.terms.find(term, keyed_hash(term));
    if (!postings.empty()) uncounted_.emplace_back(postings, true);
  }

  bool are_near(Ordinal ordinal) {
    positions_.clear();
    for (PostingsReader& postings : uncounted_) {
      budget_.step(postings.seek(ordinal) / 2);
      if (postings.ordinal() != ordinal) continue;
      segment_.layout.for_each_occurrence(postings.occurrences(), [&](const Field&, uint32_t at) {
        if (budget_.step()) positions_.add(at);
      });
      positions_.end_uncounted();
    }
    Positions& all = gather_positions();
    return node_.in_order ? all.are_near_in_order(node_.slop) : all.are_near(node_.slop);
  }

  const Node& node_;
  const Segment& segment_;
  std::vector<PostingsReader> uncounted_;  // the positions that the slop passes over
};

class Union final : public Compound {
 public:
  // The terms of a pattern count as one: the best gives the score.
  Union(std::vector<WalkerPtr> children, bool is_pattern, const WalkContext& context)
      : Compound(std::move(children), is_pattern || context.scoring.takes_best_alternative(),
                 context.budget),
        is_pattern_(is_pattern) {
    for (uint32_t child = 0; child < children_.size(); child++) {
      estimate += children_[child]->estimate;
      behind_.push_back(child);
    }
  }

  Ordinal seek(Ordinal target) override {
    catch_up(target);
    if (ahead_.empty() || !budget_.ok()) return kNoOrdinal;
    const Ordinal ordinal = ahead_.front().first;
    take_matching(ordinal);
    return ordinal;
  }

  bool contains(Ordinal ordinal) override {
    if (children_.size() > kProbedMax) {
      catch_up(ordinal);
      take_matching(ordinal);
    } else {
      matching_.clear();
      for (const WalkerPtr& child : children_) {
        if (budget_.step() && child->contains(ordinal)) matching_.push_back(child.get());
      }
    }
    return !matching_.empty();
  }

  double distance_penalty() override { return is_pattern_ ? 1 : Compound::distance_penalty(); }

 private:
  void catch_up(Ordinal target) {
    while (!ahead_.empty() && ahead_.front().first < target) pop();
    for (const uint32_t child : behind_) {
      if (!budget_.step(2)) break;
      const Ordinal ordinal = children_[child]->seek(target);
      if (ordinal == kNoOrdinal) continue;
      ahead_.emplace_back(ordinal, child);
      std::push_heap(ahead_.begin(), ahead_.end(), std::greater<>());
    }
    behind_.clear();
  }

  void take_matching(Ordinal ordinal) {
    matching_.clear();
    while (!ahead_.empty() && ahead_.front().first == ordinal) matching_.push_back(pop());
  }

  Walker* pop() {
    budget_.step(2);
    behind_.push_back(ahead_.front().second);
    std::pop_heap(ahead_.begin(), ahead_.end(), std::greater<>());
    ahead_.pop_back();
    return children_[behind_.back()].get();
  }

  std::vector<std::pair<Ordinal, uint32_t>> ahead_;  // a heap of children, by their next match
  std::vector<uint32_t> behind_;                     // the children that have to seek again
  bool is_pattern_;
};

// A negation or an optional clause. It probes its child, which may be null, for every document.
class Modifier final : public Walker {
 public:
  Modifier(WalkerPtr child, bool negates, const WalkContext& context)
      : child_(std::move(child)), budget_(context.budget), negates_(negates) {
    estimate = context.segment.size();
  }

  Ordinal seek(Ordinal target) override {
    for (; target < estimate && budget_.step(); target++) {
      if (contains(target)) return target;
    }
    return kNoOrdinal;
  }

  bool contains(Ordinal ordinal) override {
    child_matches_ = child_ != nullptr && budget_.step() && child_->contains(ordinal);
    return !negates_ || !child_matches_;
  }

  void add_positions(Positions& positions) override {
    if (child_matches_) child_->add_positions(positions);
  }

 private:
  double unweighted_score(Ordinal ordinal) override {
    return child_matches_ ? child_->score(ordinal) : 0;
  }

  WalkerPtr child_;
  Budget& budget_;
  bool negates_, child_matches_ = false;
};

// Many negations as one. The documents of the rare ones go into a set, so that each of these costs
// only its own matches. The others are probed.
class Exclusion final : public Walker {
 public:
  // At most so many `candidates` will be tested.
  Exclusion(std::span<const Clause* const> negations, size_t candidates, const WalkContext& context)
      : excluded_(context.segment.size()), budget_(context.budget), memory_(context.budget) {
    estimate = context.segment.size();
    memory_.take(estimate / 8);
    for (const Clause* negation : negations) {
      WalkerPtr child = walk(negation->children[0], context);
      if (child == nullptr) continue;
      const bool is_rare = child->estimate * kProbedMax <= candidates;
      is_rare ? exclude(*child) : probed_.push_back(std::move(child));
    }
  }

  Ordinal seek(Ordinal target) override {
    while (target < estimate && budget_.step() && !contains(target)) target++;
    return target < estimate && budget_.ok() ? target : kNoOrdinal;
  }

  bool contains(Ordinal ordinal) override {
    const auto lacks = [&](auto& child) { return budget_.step() && !child->contains(ordinal); };
    return !excluded_.contains(ordinal) && std::ranges::all_of(probed_, lacks);
  }

 private:
  double unweighted_score(Ordinal) override { return 0; }

  void exclude(Walker& child) {
    for (Ordinal at = child.seek(0); at != kNoOrdinal && budget_.step(); at = child.seek(at + 1))
      excluded_.add(at);
  }

  OrdinalSet excluded_;
  std::vector<WalkerPtr> probed_;
  Budget& budget_;
  Reservation memory_;
};

// Walks `~a ~b` as `~(a | b)`. Both score alike where scores add up and positions do not matter.
WalkerPtr walk_optionals(std::span<const Clause* const> optionals, const WalkContext& context) {
  std::vector<WalkerPtr> children;
  for (const Clause* optional : optionals) {
    if (WalkerPtr child = walk(optional->children[0], context)) {
      child->weight *= optional->node->weight;
      children.push_back(std::move(child));
    }
  }
  return std::make_unique<Modifier>(std::make_unique<Union>(std::move(children), false, context),
                                    false, context);
}

WalkerPtr walk_intersection(const Clause& clause, const WalkContext& context) {
  const bool is_wide = clause.children.size() > kProbedMax;
  const bool joins_optionals = is_wide && !clause.node->constrains_positions() &&
                               !context.scoring.penalizes_distance() &&
                               !context.scoring.takes_best_alternative();
  std::vector<WalkerPtr> children;
  std::vector<const Clause*> negations, optionals;
  size_t candidates = context.segment.size();
  for (const Clause& child : clause.children) {
    if (is_wide && child.node->kind == Node::Kind::kNot) {
      negations.push_back(&child);
    } else if (joins_optionals && child.node->kind == Node::Kind::kOptional) {
      optionals.push_back(&child);
    } else {
      if (children.emplace_back(walk(child, context)) == nullptr) return nullptr;
      candidates = std::min(candidates, children.back()->estimate);
    }
  }
  if (!negations.empty())
    children.push_back(std::make_unique<Exclusion>(negations, candidates, context));
  if (!optionals.empty()) children.push_back(walk_optionals(optionals, context));
  if (children.empty()) return nullptr;
  return std::make_unique<Intersection>(std::move(children), *clause.node, context);
}

WalkerPtr walk_union(const Clause& clause, const WalkContext& context) {
  std::vector<WalkerPtr> children;
  for (const Clause& child : clause.children) {
    if (WalkerPtr walker = walk(child, context)) children.push_back(std::move(walker));
  }
  if (children.empty()) return nullptr;
  // A lone child must not bring its own penalty, or a score would depend on the segment.
  if (children.size() == 1 && !context.scoring.penalizes_distance()) return std::move(children[0]);
  return std::make_unique<Union>(std::move(children), false, context);
}

WalkerPtr walk_terms(const Clause& clause, const WalkContext& context) {
  auto list = std::partition_point(clause.lists.begin(), clause.lists.end(),
                                   [&](auto& earlier) { return earlier.part < context.part; });
  std::vector<WalkerPtr> children;
  for (; list != clause.lists.end() && list->part == context.part; ++list) {
    if (!context.budget.step(kStepsPerWalker)) return nullptr;
    children.push_back(walk_postings(clause, *list, context));
  }
  if (children.empty()) return nullptr;
  if (children.size() == 1) return std::move(children[0]);
  return std::make_unique<Union>(std::move(children), true, context);
}

WalkerPtr walk_unweighted(const Clause& clause, const WalkContext& context) {
  using Kind = Node::Kind;
  switch (const Kind kind = clause.node->kind) {
    case Kind::kNothing:
      break;
    case Kind::kAll:
      return walk_all(context);
    case Kind::kAnd:
      return walk_intersection(clause, context);
    case Kind::kOr:
      return walk_union(clause, context);
    case Kind::kNot:
    case Kind::kOptional:
      return std::make_unique<Modifier>(walk(clause.children[0], context), kind == Kind::kNot,
                                        context);
    case Kind::kTerm:
    case Kind::kTermPattern:
    case Kind::kTag:
    case Kind::kTagPattern:
    case Kind::kMissing:
      return walk_terms(clause, context);
    case Kind::kNumbers:
    case Kind::kGeo:
      return walk_numbers(*clause.node, context);
    case Kind::kVectorRange:
      return clause.neighbours ? walk_neighbours(*clause.neighbours, context) : walk_all(context);
  }
  return nullptr;
}

}  // namespace

WalkerPtr walk(const Clause& clause, const WalkContext& context) {
  if (!context.budget.step(kStepsPerWalker)) return nullptr;
  WalkerPtr walker = walk_unweighted(clause, context);
  if (walker == nullptr || walker->estimate == 0) return nullptr;
  walker->weight *= clause.node->weight;
  return walker;
}

}  // namespace cobnut::search
