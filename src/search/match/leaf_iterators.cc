// The iterators that read a segment.
#include <algorithm>
#include <optional>

#include "search/match/doc_iterator.h"
#include "search/segment/doc_id_set.h"
#include "search/segment/points.h"

namespace cobnut::search {
namespace {

class AllIterator final : public DocIterator {
 public:
  explicit AllIterator(const IteratorContext& context) : context_(context) {
    size_hint = context.segment.size();
  }

  DocId seek(DocId target) override { return target < size_hint ? target : kNoDocId; }
  bool contains(DocId) override { return true; }

 private:
  double unweighted_score(DocId doc_id) override {
    return context_.scoring.of_term(1, 1, context_.segment.norms_of(doc_id));
  }

  const IteratorContext& context_;
};

class PostingsIterator final : public DocIterator {
 public:
  PostingsIterator(const Clause& clause, const Clause::List& list, const IteratorContext& context)
      : context_(context),
        clause_(clause),
        postings_(list.postings, clause.has_words()),
        idf_(clause.idfs.empty() ? 1 : clause.idfs[list.term]),
        takes_any_field_(!clause.has_words() ||
                         clause.node->fields.size() == context.segment.layout.texts.size()) {
    size_hint = postings_.count();
  }

  DocId seek(DocId target) override {
    context_.budget.step(postings_.seek(target) / 2);
    while (!postings_.ended() && !is_in_fields()) postings_.next();
    return postings_.doc_id();
  }

  bool contains(DocId doc_id) override {
    context_.budget.step(postings_.seek(doc_id) / 2);
    return postings_.doc_id() == doc_id && is_in_fields();
  }

  void add_positions(Positions& positions) override {
    for_each_occurrence([&](const Field& field, uint32_t position) {
      if (takes(field)) positions.add(position);
    });
  }

 private:
  // As in Redis, the frequency counts all fields, also those that the query does not name.
  double unweighted_score(DocId doc_id) override {
    if (!clause_.has_words()) return score_without_words(doc_id);
    double frequency = 0;
    for_each_occurrence([&](const Field& field, uint32_t) { frequency += field.weight; });
    return context_.scoring.of_term(idf_, frequency, context_.segment.norms_of(doc_id));
  }

  double score_without_words(DocId doc_id) const {
    if (clause_.idfs.empty()) return context_.scoring.of_filter();
    return context_.scoring.of_term(idf_, 1, context_.segment.norms_of(doc_id));
  }

  bool takes(const Field& field) const {
    return takes_any_field_ || clause_.node->fields.contains(field.number);
  }

  bool is_in_fields() const {
    if (takes_any_field_) return true;
    bool found = false;
    for_each_occurrence([&](const Field& field, uint32_t) { found = found || takes(field); });
    return found;
  }

  template <typename Visit>
  void for_each_occurrence(Visit visit) const {
    if (!context_.budget.ok()) return;
    context_.segment.layout.for_each_occurrence(postings_.occurrences(),
                                                [&](const Field& field, uint32_t position) {
                                                  if (context_.budget.step())
                                                    visit(field, position);
                                                });
  }

  const IteratorContext& context_;
  const Clause& clause_;
  PostingsReader postings_;
  double idf_;
  bool takes_any_field_;
};

// To lead, it collects the documents of its runs of sorted values. A probe reads the column.
class NumbersIterator final : public DocIterator {
 public:
  NumbersIterator(const QueryNode& node, const IteratorContext& context)
      : context_(context),
        node_(node),
        column_(context.segment.numbers_of(node.field)),
        memory_(context.budget) {
    if (node.kind == QueryNode::Kind::kNumbers) {
      add_run(node.numbers.min, node.numbers.max);
      return;
    }
    for (const geo::ScoreRange cell : cells_around(center(), node.circle.radius_meters)) {
      add_run(cell.first, cell.end - 1);
    }
  }

  DocId seek(DocId target) override {
    if (!members_ && !collect()) return kNoDocId;
    return members_->seek(target);
  }

  bool contains(DocId doc_id) override {
    const std::span<const double> values = column_.of(doc_id);
    return std::any_of(values.begin(), values.end(), [this](double value) { return takes(value); });
  }

 private:
  static constexpr size_t kStepsPerRun = 50, kStepsPerDistance = 8;

  double unweighted_score(DocId) override { return context_.scoring.of_filter(); }
  geo::Coordinates center() const { return {node_.circle.longitude, node_.circle.latitude}; }

  void add_run(double min, double max) {
    runs_.push_back(column_.between(min, max));
    size_hint += runs_.back().size();
    context_.budget.step(kStepsPerRun);
  }

  bool takes(double value) const {
    if (node_.kind == QueryNode::Kind::kNumbers) {
      return context_.budget.step() && node_.numbers.contains(value);
    }
    return context_.budget.step(kStepsPerDistance) &&
           geo::distance_m(center(), geo::position_of(value)) <= node_.circle.radius_meters;
  }

  bool collect() {
    const DocId size = context_.segment.size();
    if (!memory_.take(size / 8) || !context_.budget.step(size / 512)) return false;
    members_.emplace(size);
    for (const std::span<const uint32_t> run : runs_) {
      for (const uint32_t index : run) {
        if (takes(column_.value_at(index))) members_->add(column_.owner_at(index));
      }
    }
    return true;
  }

  const IteratorContext& context_;
  const QueryNode& node_;
  const NumberColumn& column_;
  std::vector<std::span<const uint32_t>> runs_;
  std::optional<DocIdSet> members_;
  Reservation memory_;
};

class NeighboursIterator final : public DocIterator {
 public:
  NeighboursIterator(std::span<const Neighbour> neighbours, const IteratorContext& context)
      : context_(context), rest_(neighbours) {
    size_hint = neighbours.size();
  }

  DocId seek(DocId target) override {
    for (; !rest_.empty() && context_.budget.step(); rest_ = rest_.subspan(1)) {
      if (rest_.front().match.doc_id >= target) return rest_.front().match.doc_id;
    }
    return kNoDocId;
  }
  bool contains(DocId doc_id) override { return seek(doc_id) == doc_id; }

 private:
  double unweighted_score(DocId) override { return context_.scoring.of_filter(); }

  const IteratorContext& context_;
  std::span<const Neighbour> rest_;
};

}  // namespace

DocIteratorPtr iterate_all(const IteratorContext& context) {
  return std::make_unique<AllIterator>(context);
}

DocIteratorPtr iterate_postings(const Clause& clause, const Clause::List& list,
                                const IteratorContext& context) {
  return std::make_unique<PostingsIterator>(clause, list, context);
}

DocIteratorPtr iterate_numbers(const QueryNode& node, const IteratorContext& context) {
  return std::make_unique<NumbersIterator>(node, context);
}

DocIteratorPtr iterate_neighbours(std::span<const Neighbour> by_serial,
                                  const IteratorContext& context) {
  const Serial first_serial = context.segment.records.front().serial;
  const auto first = std::partition_point(by_serial.begin(), by_serial.end(), [&](auto& neighbour) {
    return neighbour.match.serial() < first_serial;
  });
  const auto end = std::partition_point(first, by_serial.end(), [&](auto& neighbour) {
    return neighbour.match.segment == &context.segment;
  });
  return std::make_unique<NeighboursIterator>(std::span(first, end), context);
}

}  // namespace cobnut::search
