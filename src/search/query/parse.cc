// A recursive descent over the operators. From dialect 2 on, the grammar is:
//
//   query        = [expression] ["=>" knn]
//   expression   = intersection {"|" intersection}
//   intersection = unary {unary}
//   unary        = ("-" | "~") unary | operand {"=>" attributes}
//   operand      = "(" expression ")" | "*" | text | "ismissing(" field ")" | field comparison
//                | field ":" (tags | range) | field {"|" name} ":" unary
//
// In dialect 1, an expression is an intersection of unions, and a run of words is one operand.
#include "search/query/parse.h"

#include <algorithm>
#include <set>

#include "base/format.h"
#include "search/query/operands.h"
#include "search/query/token_reader.h"
#include "search/schema/arg_reader.h"
#include "search/text/stemmer.h"

namespace cobnut::search {
namespace {

using Kind = QueryNode::Kind;
using Subquery = std::optional<QueryNode>;  // absent if it has only stop words

void add(std::vector<QueryNode>& nodes, Subquery part) {
  if (part) nodes.push_back(std::move(*part));
}

TextScope widest_scope(const Definition& definition, const std::vector<std::string>& in_fields) {
  std::vector<FieldNumber> numbers;
  for (const Field& field : definition.fields) {
    if (field.type != FieldType::kText || field.no_index) continue;
    if (in_fields.empty() || std::count(in_fields.begin(), in_fields.end(), field.name) > 0) {
      numbers.push_back(field.number);
    }
  }
  return make_scope(definition, std::move(numbers));
}

class Parser {
 public:
  explicit Parser(TokenReader& in)
      : in_(in), widest_(widest_scope(in.definition(), in.options().in_fields)) {}

  Query query() {
    if (in_.sees(Token::Kind::kEnd)) return {};
    Subquery root = in_.is_first_dialect() && in_.accept("*") ? in_.make(Kind::kAll) : expression();
    Query result;
    if (!in_.is_first_dialect() && in_.accept("=>")) result.knn = read_knn(in_);
    in_.expect(Token::Kind::kEnd);
    if (not_text_)
      in_.field(*not_text_, FieldType::kText);  // As in Redis, syntax errors come first.
    result.root = root ? std::move(*root) : in_.make(result.knn ? Kind::kAll : Kind::kNothing);
    return result;
  }

 private:
  Subquery expression() { return in_.is_first_dialect() ? intersection() : alternatives(); }

  Subquery alternatives() {
    std::vector<QueryNode> nodes;
    do {
      Subquery part = in_.is_first_dialect() ? unary() : intersection();
      if (nodes.empty() && !in_.peek().is("|")) return part;
      add(nodes, std::move(part));
    } while (in_.accept("|"));
    return join_flat(Kind::kOr, std::move(nodes));
  }

  // A repeated negation changes no result, but would cost its matches again.
  Subquery intersection() {
    std::vector<QueryNode> nodes;
    std::set<Bytes> negations;
    do {
      Bytes text = in_.unread();
      Subquery part = in_.is_first_dialect() ? alternatives() : unary();
      if (nodes.empty() && sees_end_of_intersection()) return part;
      text.remove_suffix(in_.unread().size());
      const bool is_repeated = part && part->kind == Kind::kNot && !negations.insert(text).second;
      if (!is_repeated) add(nodes, std::move(part));
    } while (!sees_end_of_intersection());
    return join_flat(Kind::kAnd, std::move(nodes));
  }

  // If the first or else the second operand is a group of the same operator, its parentheses go.
  // Slops and distances apply among siblings, and Redis's replies show these siblings.
  Subquery join_flat(Kind kind, std::vector<QueryNode> nodes) {
    for (size_t i = 0; i < 2 && i < nodes.size(); ++i) {
      if (nodes[i].kind != kind || !is_plain_group(nodes[i])) continue;
      std::vector<QueryNode> inner = std::move(nodes[i].children);
      in_.step(inner.size() * TokenReader::kNodeUnits);
      nodes.insert(nodes.erase(nodes.begin() + i), std::move_iterator(inner.begin()),
                   std::move_iterator(inner.end()));
      break;
    }
    return in_.join(kind, std::move(nodes));
  }

  bool is_plain_group(const QueryNode& node) const {
    if (node.weight != 1) return false;
    if (node.kind == Kind::kOr) return !node.children[1].term.starts_with(kStemMark);
    return node.slop == in_.options().slop && node.in_order == in_.options().in_order;
  }

  bool sees_end_of_intersection() const {
    const Token& next = in_.peek();
    return next.kind == Token::Kind::kEnd || next.is(")") || next.is("|") || next.is("=>");
  }

  // Every recursion passes here.
  Subquery unary() {
    if (depth_ > kQueryDepthMax) {
      in_.fail(formatted("ERR the query is nested more than {} levels deep", kQueryDepthMax));
      return std::nullopt;
    }
    ++depth_;
    Subquery part =
        in_.peek().is("-") || in_.peek().is("~") ? prefixed() : with_attributes(operand());
    --depth_;
    return part;
  }

  Subquery prefixed() {
    QueryNode node = in_.make(in_.take().is("-") ? Kind::kNot : Kind::kOptional);
    add(node.children, unary());
    return node.children.empty() ? Subquery() : Subquery(std::move(node));
  }

  Subquery with_attributes(Subquery part) {
    QueryNode dropped;
    QueryNode& node = part ? *part : dropped;
    read_attributes(in_, [&](const Attribute& attribute) {
      if (node.vector && apply_vector_attribute(attribute, *node.vector)) return;
      apply_attribute(in_, attribute, node);
    });
    return part;
  }

  Subquery operand() {
    if (in_.sees(Token::Kind::kField)) return field_operand();
    if (in_.accept("(")) {
      Subquery part = expression();
      in_.expect(")");
      return part;
    }
    if (in_.is_first_dialect()) {
      if (in_.sees(Token::Kind::kWord)) return run_of_words();
    } else if (!is_within_field()) {
      if (in_.accept("*")) return in_.make(Kind::kAll);
      if (in_.sees_keyword("ismissing") && in_.peek_second().is("(")) return missing();
    }
    return read_text(in_, *scope_);
  }

  Subquery run_of_words() {
    std::vector<QueryNode> nodes;
    while (in_.sees(Token::Kind::kWord)) add(nodes, read_text(in_, *scope_));
    return in_.join(Kind::kAnd, std::move(nodes));
  }

  Subquery missing() {
    in_.take();
    in_.expect("(");
    const Field* field = in_.field(in_.expect(Token::Kind::kField));
    in_.expect(")");
    if (field == nullptr) return std::nullopt;
    if (!field->index_missing) {
      in_.fail("'ismissing' requires field '" + shown(field->name) +
               "' to be defined with 'INDEXMISSING'");
    }
    return in_.make(Kind::kMissing, field->number);
  }

  Subquery field_operand() {
    const Token name = in_.take();
    if (!in_.is_first_dialect()) {
      if (is_within_field()) in_.fail_at(name);
      if (in_.sees(Token::Kind::kComparison)) return read_comparison(in_, name);
    }
    if (in_.peek().is("|")) return text_within(list_of_fields(name));
    in_.expect(":");
    if (in_.accept("{")) return read_tags(in_, name);
    if (in_.accept("[")) {
      const bool is_vector = !in_.is_first_dialect() && in_.accept_keyword("VECTOR_RANGE");
      return is_vector ? read_vector_range(in_, name) : read_range(in_, name);
    }
    std::vector<FieldNumber> numbers;
    add_text_field(numbers, name);
    return text_within(std::move(numbers));
  }

  std::vector<FieldNumber> list_of_fields(const Token& first) {
    std::vector<FieldNumber> numbers;
    add_text_field(numbers, first);
    while (in_.accept("|")) {
      if (in_.peek().is_parameter) in_.fail_at(in_.peek());
      add_text_field(numbers, in_.expect(Token::Kind::kWord));
    }
    in_.expect(":");
    return numbers;
  }

  void add_text_field(std::vector<FieldNumber>& numbers, const Token& name) {
    const Field* field = in_.field(name);
    if (field && field->type != FieldType::kText && !not_text_) not_text_ = name;
    if (field && scope_->all && scope_->all->contains(field->number)) {
      numbers.push_back(field->number);
    }
  }

  // In dialect 1, the fields also apply to the words and phrases that follow a "|".
  Subquery text_within(std::vector<FieldNumber> numbers) {
    const TextScope inner = make_scope(in_.definition(), std::move(numbers));
    const TextScope* outer = std::exchange(scope_, &inner);
    std::vector<QueryNode> nodes;
    do {
      add(nodes, unary());
    } while (in_.is_first_dialect() && sees_alternative_text() && in_.accept("|"));
    scope_ = outer;
    return in_.join(Kind::kOr, std::move(nodes));
  }

  bool sees_alternative_text() const {
    if (!in_.peek().is("|")) return false;
    const Token token = in_.peek_second();
    return token.kind == Token::Kind::kWord || token.kind == Token::Kind::kPattern ||
           token.is("\"") || token.is("%");
  }

  bool is_within_field() const { return scope_ != &widest_; }

  TokenReader& in_;
  const TextScope widest_;
  const TextScope* scope_ = &widest_;
  std::optional<Token> not_text_;  // the first field of another type that stands before a text
  size_t depth_ = 0;
};

void check_distance_name(TokenReader& in, Bytes name, std::set<Bytes>& names) {
  if (name.empty()) return;
  in.step(in.definition().fields.size());
  if (in.definition().find(name))
    in.fail("Property `" + shown(name) + "` already exists in schema");
  if (!names.insert(name).second)
    in.fail("Property `" + shown(name) + "` specified more than once");
}

void check_distance_names(TokenReader& in, const QueryNode& node, std::set<Bytes>& names) {
  if (node.vector) check_distance_name(in, node.vector->distance_name, names);
  for (const QueryNode& child : node.children) check_distance_names(in, child, names);
}

}  // namespace

Result<Query> parse_query(Bytes text, const Definition& definition, const QueryOptions& options,
                          Budget* budget) {
  if (text.size() > kQueryBytesMax) {
    return Error{formatted("ERR the query is longer than {} bytes", kQueryBytesMax)};
  }
  TokenReader in(text, definition, options, budget);
  Query query = Parser(in).query();
  std::set<Bytes> names;
  check_distance_names(in, query.root, names);
  if (query.knn) check_distance_name(in, query.knn->distance_name, names);
  if (!in.ok()) return in.error();
  return query;
}

}  // namespace cobnut::search
