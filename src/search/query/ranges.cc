// The operands of a query that name numbers: numeric ranges, comparisons and circles.
#include <cmath>
#include <limits>

#include "base/numbers.h"
#include "search/query/operands.h"
#include "search/schema/arg_reader.h"
#include "types/geo/geohash.h"
#include "types/geo/units.h"

namespace cobnut::search {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();

struct Bound {
  double value;
  bool is_excluded = false;
};

NumberRange between(Bound min, Bound max) {
  if ((min.is_excluded || max.is_excluded) && min.value == max.value) {
    return {kInfinity, -kInfinity};  // An infinity has no next double.
  }
  return {min.is_excluded ? std::nextafter(min.value, kInfinity) : min.value,
          max.is_excluded ? std::nextafter(max.value, -kInfinity) : max.value};
}

std::optional<Bound> parse_bound(Bytes text) {
  const bool is_excluded = text.starts_with('(');
  const std::optional<double> value = parse_double(text.substr(is_excluded));
  if (!value) return std::nullopt;
  return Bound{*value, is_excluded};
}

Bound read_bound(TokenReader& in) {
  if (in.accept("(")) return {in.number(), true};
  if (in.sees(Token::Kind::kWord)) {  // A parameter may bring its own "(".
    if (const std::optional<Bound> bound = parse_bound(in.text_of(in.peek()))) {
      in.take();
      return *bound;
    }
  }
  return {in.number()};
}

Result<GeoCircle> make_circle(double longitude, double latitude, double radius, Bytes unit) {
  const std::optional<double> meters = geo::meters_of_unit(unit);
  if (!meters) return Error{"Invalid GeoFilter unit"};
  if (!geo::is_valid({longitude, latitude})) return Error{"Invalid GeoFilter lat/lon"};
  if (radius <= 0 || !std::isfinite(radius * *meters)) return Error{"Invalid GeoFilter radius"};
  return GeoCircle{longitude, latitude, radius * *meters};
}

QueryNode node_for(TokenReader& in, const Token& name, FieldType type, QueryNode::Kind kind) {
  const Field* field = in.field(name, type);
  return field ? in.make(kind, field->number) : in.make(QueryNode::Kind::kNothing);
}

QueryNode numbers_node(TokenReader& in, const Token& name, Bound min, Bound max) {
  QueryNode node = node_for(in, name, FieldType::kNumeric, QueryNode::Kind::kNumbers);
  node.numbers = between(min, max);
  return node;
}

QueryNode read_rest_of_circle(TokenReader& in, const Token& name, double longitude,
                              double latitude) {
  const double radius = in.number();
  const Bytes unit = in.text_of(in.expect(Token::Kind::kWord));
  in.expect("]");
  QueryNode node = node_for(in, name, FieldType::kGeo, QueryNode::Kind::kGeo);
  if (Result<GeoCircle> circle = make_circle(longitude, latitude, radius, unit)) {
    node.circle = *circle;
  } else {
    in.fail(circle.error());
  }
  return node;
}

}  // namespace

QueryNode read_range(TokenReader& in, const Token& name) {
  for (const Bytes relation : {"WITHIN", "CONTAINS", "INTERSECTS", "DISJOINT"}) {
    if (in.sees_keyword(relation)) in.fail(not_supported("GEOSHAPE"));
  }
  const Bound first = read_bound(in);
  const bool is_single = in.peek().is("]") && !first.is_excluded && !in.is_first_dialect();
  const Bound second = is_single ? first : read_bound(in);
  if (in.accept("]")) return numbers_node(in, name, first, second);
  if (first.is_excluded || second.is_excluded) in.fail_at(in.peek());
  return read_rest_of_circle(in, name, first.value, second.value);
}

QueryNode read_comparison(TokenReader& in, const Token& name) {
  const Bytes sign = in.take().text;
  const Bound bound{in.number(), !sign.ends_with('=')};
  if (sign[0] == '<') return numbers_node(in, name, {-kInfinity}, bound);
  if (sign[0] == '>') return numbers_node(in, name, bound, {kInfinity});
  QueryNode equal = numbers_node(in, name, bound, bound);
  if (sign == "==") return equal;
  QueryNode unequal = in.make(QueryNode::Kind::kNot);
  unequal.children.push_back(std::move(equal));
  return unequal;
}

Result<NumberRange> parse_number_range(Bytes min, Bytes max) {
  const std::optional<Bound> lower = parse_bound(min), upper = parse_bound(max);
  if (!lower) return Error{"Bad lower range: " + shown(min)};
  if (!upper) return Error{"Bad upper range: " + shown(max)};
  return between(*lower, *upper);
}

Result<GeoCircle> parse_geo_circle(Bytes longitude, Bytes latitude, Bytes radius, Bytes unit) {
  const auto number = [](Bytes text) { return parse_double(text).value_or(kInfinity); };
  return make_circle(number(longitude), number(latitude), number(radius), unit);
}

}  // namespace cobnut::search
