#include "search/query/token_reader.h"

#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "search/schema/arg_reader.h"
#include "search/schema/keywords.h"
#include "search/text/characters.h"

namespace cobnut::search {

TokenReader::TokenReader(Bytes text, const Definition& definition, const QueryOptions& options,
                         Budget* budget)
    : lexer_(text, options.dialect, budget),
      definition_(definition),
      options_(options),
      budget_(budget),
      parameters_(options.parameters.begin(), options.parameters.end()) {
  std::sort(parameters_.begin(), parameters_.end());
  step(parameters_.size());
}

Token TokenReader::peek_second() const {
  Lexer ahead = lexer_;
  ahead.advance();
  return ahead.token();
}

bool TokenReader::sees_keyword(Bytes keyword) const {
  return sees(Token::Kind::kWord) && !peek().is_parameter &&
         equal_ignore_case(peek().text, keyword);
}

Token TokenReader::take() {
  const Token token = peek();
  lexer_.advance();
  step(token.text.size());
  return token;
}

bool TokenReader::accept(Bytes sign) {
  if (!peek().is(sign)) return false;
  take();
  return true;
}

bool TokenReader::accept_keyword(Bytes keyword) {
  if (!sees_keyword(keyword)) return false;
  take();
  return true;
}

void TokenReader::expect(Bytes sign) {
  if (!accept(sign)) fail_at(peek());
}

Token TokenReader::expect(Token::Kind kind) {
  if (!sees(kind)) fail_at(peek());
  return take();
}

Bytes TokenReader::text_of(const Token& token) {
  if (!token.is_parameter) return token.text;
  if (is_first_dialect()) fail_at(token);
  const auto found =
      std::lower_bound(parameters_.begin(), parameters_.end(), std::pair(token.text, Bytes()));
  if (found == parameters_.end() || found->first != token.text) {
    fail("No such parameter `" + shown(token.text) + "`");
    return "";
  }
  parameter_bytes_ += found->second.size();
  if (parameter_bytes_ <= kParameterBytesMax) return found->second;
  fail(formatted("ERR the query uses more than {} bytes of parameters", kParameterBytesMax));
  return "";
}

double TokenReader::number() {
  const double sign = accept("-") ? -1 : 1;
  const Token token = expect(Token::Kind::kWord);
  const Bytes text = text_of(token);
  if (const std::optional<double> value = parse_double(text)) return sign * *value;
  if (!token.is_parameter) fail_at(token);
  fail("Invalid numeric value (" + shown(text) + ") for parameter `" + shown(token.text) + "`");
  return 0;
}

const Field* TokenReader::field(const Token& name) {
  count_node();
  step(definition_.fields.size());
  const Field* found = definition_.find(unescaped(name.text));
  if (found == nullptr && !is_first_dialect()) fail_at(name, "Unknown field");
  return found;
}

const Field* TokenReader::field(const Token& name, FieldType type) {
  const Field* found = field(name);
  if (found == nullptr) return nullptr;
  if (found->type == type) return found->no_index ? nullptr : found;
  if (!is_first_dialect()) fail_at(name, "Expected a " + std::string(name_of(type)) + " field");
  return nullptr;
}

QueryNode TokenReader::make(QueryNode::Kind kind, FieldNumber field) {
  count_node();
  return {.kind = kind, .field = field};
}

std::optional<QueryNode> TokenReader::join(QueryNode::Kind kind, std::vector<QueryNode> children) {
  if (kind == QueryNode::Kind::kAnd && !std::ranges::all_of(children, &QueryNode::is_filler))
    std::erase_if(children, [](const QueryNode& child) { return child.is_filler; });
  if (children.empty()) return std::nullopt;
  if (children.size() == 1) return std::move(children[0]);
  QueryNode node = make(kind);
  node.children = std::move(children);
  if (kind == QueryNode::Kind::kAnd) {
    node.slop = options_.slop;
    node.in_order = options_.in_order;
  }
  return node;
}

void TokenReader::step(size_t units) {
  if (budget_ != nullptr && !budget_->step(units)) fail(budget_->error());
}

void TokenReader::count_node() {
  step(kNodeUnits);
  if (++nodes_ <= kQueryNodesMax) return;
  fail(formatted("ERR the query has more than {} terms, fields and operators", kQueryNodesMax));
}

void TokenReader::fail(std::string error) {
  if (ok()) error_ = std::move(error);
  lexer_.stop();
}

void TokenReader::fail_at(const Token& token, Bytes what) {
  fail(formatted("{} at offset {} near {}", what, token.offset, shown(token.near)));
}

}  // namespace cobnut::search
