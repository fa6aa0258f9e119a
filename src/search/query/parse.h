// Parses the query language, which docs/data/queries.md describes. Errors have Redis's texts.
// Any thread. Time and memory are linear in the text and the parameters that it uses.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "search/budget.h"
#include "search/query/query.h"
#include "search/schema/definition.h"

namespace cobnut::search {

class ArgReader;
class Synonyms;

constexpr size_t kQueryBytesMax = size_t{1} << 20;
constexpr size_t kQueryDepthMax = 128;
constexpr size_t kQueryNodesMax = 100'000;
constexpr size_t kParametersMax = 10'000;
// Limit on the bytes of parameters in one query. Each use of a parameter counts.
constexpr size_t kParameterBytesMax = size_t{4} << 20;
constexpr int kDialectMax = 4;

struct QueryOptions {
  int dialect = 1;
  std::vector<std::pair<std::string, std::string>> parameters;  // names without "$", and values
  std::vector<std::string> in_fields;                           // empty: all
  std::optional<Language> language;                             // else the index's
  uint32_t slop = QueryNode::kAnySlop;
  bool in_order = false;
  bool verbatim = false;
  bool no_stop_words = false;
  uint32_t affix_bytes_min = 2;  // a shorter prefix, suffix or infix matches nothing
  std::shared_ptr<const Synonyms> synonyms = nullptr;  // Each node of a cluster puts in its own.
};

// Reads one of DIALECT, PARAMS, INFIELDS, LANGUAGE, SLOP, INORDER, VERBATIM and NOSTOPWORDS from
// the front of `reader`. False: the next argument is none of these.
bool accept_query_option(ArgReader& reader, QueryOptions& options);

// With a budget, a long query may yield.
Result<Query> parse_query(Bytes text, const Definition& definition, const QueryOptions& options,
                          Budget* budget = nullptr);

// The arguments of FILTER and GEOFILTER. A bound is a number or an infinity; "(" excludes it.
Result<NumberRange> parse_number_range(Bytes min, Bytes max);
Result<GeoCircle> parse_geo_circle(Bytes longitude, Bytes latitude, Bytes radius, Bytes unit);

}  // namespace cobnut::search
