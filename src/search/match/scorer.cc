#include "search/match/scorer.h"

#include <utility>

#include "base/text.h"

namespace cobnut::search {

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

}  // namespace cobnut::search
