#include "search/explain/plan.h"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdint>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "search/text/stemmer.h"

namespace cobnut::search {
namespace {

std::string literal_text(Bytes text) {
  const auto is_plain = [](uint8_t byte) { return byte >= 0x80 || byte == '_' || isalnum(byte); };
  if (!text.empty() && std::ranges::all_of(text, is_plain) && printable(text) == text)
    return std::string(text);
  std::string escaped;
  for (const char byte : text) {
    if (byte == '"' || byte == '\\') escaped += '\\';
    escaped += byte;
  }
  return '"' + printable(escaped) + '"';
}

std::string field_text(FieldNumber field, const Definition& definition) {
  return '@' + literal_text(definition.fields[field].name);
}

// A term that is looked for in all TEXT fields names none.
std::string scope_text(const TextFields& fields, const Definition& definition) {
  const auto is_searched = [](const Field& field) {
    return field.type == FieldType::kText && !field.no_index;
  };
  if (std::cmp_equal(fields.size(), std::ranges::count_if(definition.fields, is_searched)))
    return {};
  std::string text;
  for (const FieldNumber field : fields)
    text += (text.empty() ? '@' : '|') + literal_text(definition.fields[field].name);
  return text + ':';
}

std::string word_text(Bytes term) {
  if (!term.starts_with(kStemMark)) return literal_text(term);
  return '+' + literal_text(term.substr(1)) + "(expanded)";
}

std::string pattern_text(const TermPattern& pattern) {
  const std::string text = literal_text(pattern.text);
  switch (pattern.kind) {
    case TermPattern::Kind::kPrefix:
      return "PREFIX{" + text + "*}";
    case TermPattern::Kind::kSuffix:
      return "SUFFIX{*" + text + '}';
    case TermPattern::Kind::kInfix:
      return "INFIX{*" + text + "*}";
    case TermPattern::Kind::kWildcard:
      return "WILDCARD{" + text + '}';
    case TermPattern::Kind::kFuzzy:
      break;
  }
  const std::string edits(pattern.distance, '%');
  return "FUZZY{" + edits + text + edits + '}';
}

// It has six decimals as in Redis, unless these would lose digits.
std::string bound_text(double bound) {
  const std::string fixed = std::to_string(bound);
  return std::abs(bound) < 1e15 && parse_double(fixed) == bound ? fixed : format_double(bound);
}

// The parser has moved an exclusive end to the next double. The shorter number is the one that the
// query had, and both spellings mean the same.
std::pair<std::string, Bytes> range_end(double bound, double outwards) {
  const double beyond = std::nextafter(bound, outwards);
  if (format_double(beyond).size() < format_double(bound).size())
    return {bound_text(beyond), " < "};
  return {bound_text(bound), " <= "};
}

std::string range_text(const QueryNode& node, const Definition& definition) {
  const auto [min, above] = range_end(node.numbers.min, -HUGE_VAL);
  const auto [max, below] = range_end(node.numbers.max, HUGE_VAL);
  return "NUMERIC {" + min + std::string(above) + field_text(node.field, definition) +
         std::string(below) + max + '}';
}

class PlanAttributes {
 public:
  void add_those_of(const QueryNode& node, const Definition& definition) {
    if (node.weight != 1) add("weight", format_double(node.weight));
    if (node.slop != QueryNode::kAnySlop) add("slop", to_text(node.slop));
    if (node.in_order) add("inorder", "true");
    if (node.kind == QueryNode::Kind::kVectorRange) add_those_of(*node.vector, true, definition);
  }

  void add_those_of(const VectorQuery& query, bool is_range, const Definition& definition) {
    if (!query.distance_name.empty()) add("yield_distance_as", literal_text(query.distance_name));
    if (definition.fields[query.field].vector.algorithm != VectorAlgorithm::kHnsw) return;
    if (is_range)
      add("epsilon", format_double(query.epsilon));
    else
      add("ef_runtime", to_text(query.ef_runtime));
    if (query.plan != VectorSearch::Plan::kCheapest)
      add("hybrid_policy", query.plan == VectorSearch::Plan::kScan ? "ADHOC_BF" : "BATCHES");
  }

  std::string text() const { return list_.empty() ? "" : " => {" + list_ + '}'; }

 private:
  void add(Bytes name, Bytes value) {
    list_.append(list_.empty() ? "$" : "; $").append(name).append(": ").append(value);
  }

  std::string list_;
};

class PlanWriter {
 public:
  PlanWriter(const Definition& definition, Budget& budget)
      : definition_(definition), budget_(budget) {}

  std::vector<std::string> lines_of(const Query& query) && {
    if (query.knn) add_line(0, knn_text(*query.knn, definition_) + " {");
    add_node(query.root, query.knn ? 1 : 0);
    if (query.knn) {
      PlanAttributes attributes;
      attributes.add_those_of(*query.knn, false, definition_);
      add_line(0, '}' + attributes.text());
    }
    return std::move(lines_);
  }

 private:
  void add_node(const QueryNode& node, size_t depth) {
    if (!budget_.step(definition_.fields.size())) return;
    if (!node.children.empty()) add_line(depth, std::string(type_name(node)) + " {");
    for (const QueryNode& child : node.children) add_node(child, depth + 1);
    add_last_line(node, depth);
  }

  void add_last_line(const QueryNode& node, size_t depth) {
    std::string text = node.children.empty() ? condition_text(node, definition_) : "}";
    if (text.empty()) text = '<' + std::string(type_name(node)) + '>';
    PlanAttributes attributes;
    attributes.add_those_of(node, definition_);
    add_line(depth, text + attributes.text());
  }

  void add_line(size_t depth, const std::string& text) {
    constexpr size_t kStepsPerLine = 20;
    if (budget_.take(sizeof(std::string) + 2 * depth + text.size()) &&
        budget_.step(kStepsPerLine + text.size()))
      lines_.push_back(std::string(2 * depth, ' ') + text);
  }

  const Definition& definition_;
  Budget& budget_;
  std::vector<std::string> lines_;
};

}  // namespace

std::vector<std::string> plan_lines(const Query& query, const Definition& definition,
                                    Budget& budget) {
  return PlanWriter(definition, budget).lines_of(query);
}

Bytes type_name(const QueryNode& node) {
  // The names stand in the order of QueryNode::Kind.
  static constexpr Bytes kNames[] = {"EMPTY",    "WILDCARD", "INTERSECT", "UNION", "NOT",
                                     "OPTIONAL", "TEXT",     "TEXT",      "TAG",   "TAG",
                                     "NUMERIC",  "GEO",      "ISMISSING", "VECTOR"};
  static_assert(std::size(kNames) == std::to_underlying(QueryNode::Kind::kVectorRange) + 1);
  return kNames[std::to_underlying(node.kind)];
}

std::string condition_text(const QueryNode& node, const Definition& definition) {
  using enum QueryNode::Kind;
  const auto field = [&] { return field_text(node.field, definition); };
  switch (node.kind) {
    case kTerm:
      return scope_text(node.fields, definition) + word_text(node.term);
    case kTermPattern:
      return scope_text(node.fields, definition) + pattern_text(node.pattern);
    case kTag:
      return "TAG:" + field() + " {" + literal_text(node.term) + '}';
    case kTagPattern:
      return "TAG:" + field() + " {" + pattern_text(node.pattern) + '}';
    case kNumbers:
      return range_text(node, definition);
    case kGeo:
      return "GEO {" + field() + " within " + format_double(node.circle.radius_meters) + " m of " +
             format_double(node.circle.longitude) + ',' + format_double(node.circle.latitude) + '}';
    case kMissing:
      return "ISMISSING {" + field() + '}';
    case kVectorRange:
      return "VECTOR {" + field() + " within " + format_double(node.vector->radius) + '}';
    default:
      return {};
  }
}

std::string knn_text(const VectorQuery& knn, const Definition& definition) {
  return formatted("KNN {} {}", knn.k, field_text(knn.field, definition));
}

}  // namespace cobnut::search
