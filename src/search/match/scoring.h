// The formulas of a scorer, with the statistics of one snapshot. Immutable.
//
// A score is the weighted sum of the leaves that match. `*` counts as a word that occurs once.
// An index without text has no lengths, so BM25STD gives all its documents 0.
#pragma once

#include <cstdint>

#include "search/index/contents.h"
#include "search/match/scorer.h"

namespace cobnut::search {

class Scoring {
 public:
  Scoring(Scorer scorer, double tanh_factor, bool scores_tags, const Contents& contents);

  bool is_zero() const { return scorer_ == Scorer::kNone; }
  bool needs_idf() const { return is_bm25std() || penalizes_distance(); }
  // Whether a tag counts as a word that occurs once. Otherwise it is a filter.
  bool takes_tags_as_words() const { return scores_tags_ && is_bm25std(); }
  bool takes_best_alternative() const { return scorer_ == Scorer::kDisMax; }
  bool penalizes_distance() const {
    return scorer_ == Scorer::kBm25 || scorer_ == Scorer::kTfIdf ||
           scorer_ == Scorer::kTfIdfDocNorm;
  }
  bool divides_by_best() const { return scorer_ == Scorer::kBm25StdNorm; }

  double idf(double documents_with_term) const;
  double of_term(double idf, double frequency, Norms norms) const;
  double of_filter() const;  // a leaf without words, such as a range
  double of_document(double sum, double document_score, Norms norms) const;

 private:
  bool is_bm25std() const {
    return scorer_ == Scorer::kBm25Std || scorer_ == Scorer::kBm25StdNorm ||
           scorer_ == Scorer::kBm25StdTanh;
  }

  Scorer scorer_;
  bool scores_tags_;
  double tanh_factor_, documents_, average_length_;
};

}  // namespace cobnut::search
