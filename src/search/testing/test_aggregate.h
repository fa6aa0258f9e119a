// For tests: aggregations over five fixed hashes.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "base/numbers.h"
#include "resp/reply_text.h"
#include "search/aggregate/hybrid.h"
#include "search/aggregate/pipeline_run.h"
#include "search/run/selection.h"
#include "search/schema/create.h"
#include "search/text/stemmer.h"

namespace cobnut::search::aggregation {

inline std::vector<Bytes> argv_of(Bytes line) {
  std::vector<Bytes> args;
  while (!line.empty()) {
    args.push_back(line.substr(0, line.find(' ')));
    line.remove_prefix(std::min(line.size(), args.back().size() + 1));
  }
  return args;
}

inline const Definition& fruit_index() {
  static const Definition definition =
      *parse_create(argv_of("fruit SCHEMA name TEXT color TAG SORTABLE price NUMERIC SORTABLE "
                            "v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2"));
  return definition;
}

// Every key matches. Key i has the score 5 - i and the distance 4 - i. It cannot sort by a field,
// and so returns all rows then.
class FruitFinder final : public Finder {
 public:
  size_t size = 5;  // beyond five, the fruits repeat
  Selection asked;

  ResultRows find(const Selection& selection, Budget& budget) override {
    asked = selection;
    QueryOptions options = selection.options;
    options.verbatim |= !has_stemmer(Language::kEnglish);
    Result<Query> query = parse_query(selection.query, fruit_index(), options);
    if (!query) budget.fail(query.error());
    if (!budget.ok()) return {};
    ResultRows found;
    found.total = size;
    if (query->knn) {
      found.knn_k = found.total = std::min(size, query->knn->k);
      found.distance_names = {query->knn->distance_name};
    }
    for (size_t i = 0; i < found.total && (i < selection.limit || !selection.sort_by.empty());
         ++i) {
      found.rows.push_back(row(query->knn ? size - 1 - i : i, found.distance_names));
      budget.take(found.rows.back().bytes());
    }
    return found;
  }

 private:
  ResultRow row(size_t i, std::span<const std::string> distance_names) const {
    static constexpr const char* kFields[] = {"name", "color", "price", "tags"};
    static constexpr const char* kFruits[][4] = {{"sweet apples", "Red", "3", "a,b"},
                                                 {"banana", "yellow", "1", "b"},
                                                 {"cherry", "red", "8"},
                                                 {"date", nullptr, "0.12345678901234"},
                                                 {"lemon", "yellow"}};
    ResultRow made;
    made.key = "k" + to_text(i);
    made.score = 5.0 - i;
    for (const std::string& name : distance_names)
      made.values.push_back({name, {RowValue::Kind::kNumber, 4.0 - i}});
    for (size_t field = 0; field < std::size(kFields); ++field) {
      const char* const text = kFruits[i % std::size(kFruits)][field];
      if (text == nullptr) continue;
      const std::optional<double> number = parse_double(text);
      const RowValue value{number ? RowValue::Kind::kNumber : RowValue::Kind::kText,
                           number.value_or(0), text};
      if (asked.load_all) made.values.push_back({kFields[field], value});
      for (const LoadItem& load : asked.loads) {
        if (load.source == kFields[field]) made.values.push_back({load.name, value});
      }
    }
    return made;
  }
};

inline ResultTable run_aggregate(const AggregateRequest& request, const Definition& definition,
                                 Finder& finder, Budget& budget) {
  const auto& [selection, pipeline] = *request.plan;
  return run_pipeline(pipeline, definition, finder.find(selection, budget), budget);
}

// As on two masters, of which the first has `split` rows. `edit` may change their parts.
inline ResultTable table_of_parts(Bytes line, size_t split, Finder& finder, Budget& budget,
                                  const std::function<void(PartialResult&)>& edit = {}) {
  const std::vector<Bytes> args = argv_of(line);
  Result<AggregateRequest> request = parse_recipe({{args.begin(), args.end()}}, fruit_index());
  if (!request) budget.fail(request.error());
  if (!budget.ok()) return {};
  const auto& [selection, pipeline] = *request->plan;
  ResultRows shares[2];
  for (ResultRow& row : finder.find(selection, budget).rows) {
    ResultRows& share = shares[shares[0].total < split ? 0 : 1];
    share.rows.push_back(std::move(row));
    share.total++;
  }
  PipelineRun whole(pipeline, fruit_index(), budget);
  whole.add({});
  for (ResultRows& share : shares) {
    PipelineRun run(pipeline, fruit_index(), budget);
    run.add(std::move(share));
    PartialResult part = run.finish_part();
    if (edit) edit(part);
    whole.merge(std::move(part));
  }
  return whole.finish();
}

// Runs FT.HYBRID if the line begins with SEARCH, and else FT.AGGREGATE.
inline ResultTable table_of(Bytes line, Finder& finder, Budget& budget) {
  const auto run = [&](auto request, auto run_request) {
    if (request) return run_request(*request, fruit_index(), finder, budget);
    budget.fail(request.error());
    return ResultTable();
  };
  if (line.starts_with("SEARCH"))
    return run(parse_hybrid(argv_of(line), fruit_index(), {.dialect = 2}), run_hybrid);
  return run(parse_aggregate(argv_of(line), fruit_index(), {.dialect = 2}), run_aggregate);
}

}  // namespace cobnut::search::aggregation
