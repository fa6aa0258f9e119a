#include "search/match/scoring.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/text.h"

namespace cobnut::search {
namespace {

constexpr double kK1 = 1.2f;  // Redis's scores show the rounding of a float
constexpr double kB = 0.75, kLegacyB = 0.5;

}  // namespace

std::optional<Scorer> find_scorer(Bytes name) {
  static constexpr std::pair<Bytes, Scorer> kScorers[] = {
      {"BM25STD", Scorer::kBm25Std},
      {"BM25STD.NORM", Scorer::kBm25StdNorm},
      {"BM25STD.TANH", Scorer::kBm25StdTanh},
      {"BM25", Scorer::kBm25},
      {"TFIDF", Scorer::kTfIdf},
      {"TFIDF.DOCNORM", Scorer::kTfIdfDocNorm},
      {"DISMAX", Scorer::kDisMax},
      {"DOCSCORE", Scorer::kDocScore},
  };
  for (const auto& [known, scorer] : kScorers) {
    if (equal_ignore_case(name, known)) return scorer;
  }
  return std::nullopt;
}

Scoring::Scoring(Scorer scorer, double tanh_factor, bool scores_tags, const Contents& contents)
    : scorer_(scorer),
      scores_tags_(scores_tags),
      tanh_factor_(tanh_factor),
      documents_(contents.documents),
      average_length_(contents.length / std::max(documents_, 1.0)) {
  if (is_bm25std() && average_length_ <= 0) scorer_ = Scorer::kNone;
}

double Scoring::idf(double documents_with_term) const {
  const double count = std::max(1.0, std::min(documents_with_term, documents_));
  if (is_bm25std()) return std::log(1 + (documents_ - count + 0.5) / (count + 0.5));
  return std::logb(1 + (documents_ + 1) / count);
}

double Scoring::of_term(double idf, double frequency, Norms norms) const {
  if (is_bm25std()) {
    return idf * frequency * (kK1 + 1) /
           (frequency + kK1 * (1 - kB + kB * norms.length / average_length_));
  }
  if (scorer_ == Scorer::kBm25) {
    return idf * frequency / (frequency + kK1 * (1 - kLegacyB + kLegacyB * average_length_));
  }
  return idf * frequency;
}

double Scoring::of_filter() const { return is_bm25std() ? 0 : of_term(1, 1, {}); }

double Scoring::of_document(double sum, double document_score, Norms norms) const {
  switch (scorer_) {
    case Scorer::kBm25StdTanh:
      return std::tanh(sum * document_score / tanh_factor_);
    case Scorer::kTfIdf:
      return sum * document_score / norms.frequency_max;
    case Scorer::kTfIdfDocNorm:
      return norms.length > 0 ? sum * document_score / norms.length : 0;
    case Scorer::kDisMax:
      return sum;
    case Scorer::kDocScore:
      return document_score;
    default:
      return sum * document_score;
  }
}

}  // namespace cobnut::search
