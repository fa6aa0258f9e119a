// The parts of a query that name a vector: KNN and VECTOR_RANGE.
#include "base/format.h"
#include "base/numbers.h"
#include "search/query/operands.h"
#include "search/vector/exact.h"

namespace cobnut::search {
namespace {

// Reads the parameter that holds the vector, as bytes or as a text like "[1,2,3]".
VectorQuery read_vector(TokenReader& in, const Token& name) {
  const Field* field = in.field(name, FieldType::kVector);
  if (!in.peek().is_parameter) in.fail_at(in.peek());
  std::string vector(in.text_of(in.expect(Token::Kind::kWord)));
  if (field == nullptr) return {};
  if (is_vector_text(field->vector, vector)) {
    in.step(vector.size() / 8);
    Result<std::string> parsed = parse_vector_text(field->vector, vector);
    if (!parsed) {
      in.fail("Error parsing vector similarity query: " + parsed.error() + ".");
      return {};
    }
    vector = std::move(*parsed);
  }
  if (vector.size() != field->vector.bytes()) {
    in.fail(
        formatted("Error parsing vector similarity query: query vector blob size ({}) does not "
                  "match index's expected size ({}).",
                  vector.size(), field->vector.bytes()));
  } else if (!is_valid_vector(field->vector, vector)) {
    in.fail("ERR the query vector has an element that is not a number or too large");
  }
  return {.field = field->number,
          .vector = std::move(vector),
          .ef_runtime = field->vector.ef_runtime,
          .epsilon = field->vector.epsilon};
}

}  // namespace

VectorQuery read_knn(TokenReader& in) {
  in.expect("[");
  if (!in.accept_keyword("KNN")) in.fail_at(in.peek());
  const int64_t k = Attribute(in, "KNN").integer(0, INT64_MAX);
  VectorQuery query = read_vector(in, in.expect(Token::Kind::kField));
  if (!in.ok()) return {};
  query.k = k;
  query.distance_name = "__" + in.definition().fields[query.field].name + "_score";

  const auto apply = [&](const Attribute& attribute) {
    if (!apply_vector_attribute(attribute, query)) attribute.fail_as_unknown();
  };
  while (in.sees(Token::Kind::kWord) && !in.peek().is_parameter)
    apply(Attribute(in, in.take().text));
  in.expect("]");
  read_attributes(in, apply);
  return query;
}

QueryNode read_vector_range(TokenReader& in, const Token& name) {
  const double radius = in.number();
  if (radius < 0) {
    in.fail("Error parsing vector similarity query: negative radius (" + format_double(radius) +
            ") given in a range query");
  }
  VectorQuery query = read_vector(in, name);
  query.radius = radius;
  in.expect("]");
  QueryNode node = in.make(QueryNode::Kind::kVectorRange, query.field);
  node.vector = std::make_shared<VectorQuery>(std::move(query));
  return node;
}

bool apply_vector_attribute(const Attribute& attribute, VectorQuery& query) {
  using Plan = VectorSearch::Plan;
  constexpr Bytes kPolicies[] = {"ADHOC_BF", "BATCHES"};
  if (attribute.is("AS") || attribute.is("YIELD_DISTANCE_AS")) {
    query.distance_name = attribute.text();
  } else if (attribute.is("EF_RUNTIME")) {
    query.ef_runtime = attribute.integer(1, VectorOptions::kEfMax);
  } else if (attribute.is("EPSILON")) {
    query.epsilon = attribute.real();
  } else if (attribute.is("HYBRID_POLICY")) {
    query.plan = attribute.choice(kPolicies) == 0 ? Plan::kScan : Plan::kWalk;
  } else if (attribute.is("BATCH_SIZE")) {
    attribute.integer(1, INT64_MAX);  // Our graph filters while it is walked.
  } else if (attribute.is("SHARD_K_RATIO")) {
    attribute.real();  // Each node of a cluster gives all k, which is never less exact.
  } else {
    return false;
  }
  return true;
}

}  // namespace cobnut::search
