// What the parts of the query parser share: the tokens, the names that they refer to, the limits
// and the first error. An error ends the tokens, so every loop of the parser ends by itself.
// Owner: one call of parse_query().
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "search/query/lexer.h"
#include "search/query/parse.h"

namespace cobnut::search {

class TokenReader {
 public:
  static constexpr size_t kNodeUnits = 20;  // Budget units that making or moving a node costs

  TokenReader(Bytes text, const Definition& definition, const QueryOptions& options,
              Budget* budget);

  const Definition& definition() const { return definition_; }
  const QueryOptions& options() const { return options_; }
  bool is_first_dialect() const { return options_.dialect == 1; }

  const Token& peek() const { return lexer_.token(); }
  Token peek_second() const;
  Bytes unread() const { return lexer_.unread(); }
  bool sees(Token::Kind kind) const { return peek().kind == kind; }
  bool sees_keyword(Bytes keyword) const;  // in any case
  Token take();
  bool accept(Bytes sign);
  bool accept_keyword(Bytes keyword);
  void expect(Bytes sign);
  Token expect(Token::Kind kind);

  Bytes text_of(const Token& token);  // or the value of its parameter; neither is unescaped
  double number();                    // may be infinite
  // These return null after an error, and if nothing can match the field.
  const Field* field(const Token& name);
  const Field* field(const Token& name, FieldType type);

  QueryNode make(QueryNode::Kind kind, FieldNumber field = 0);
  // A kAnd or a kOr. One child stands for itself, and none gives none.
  std::optional<QueryNode> join(QueryNode::Kind kind, std::vector<QueryNode> children);

  void step(size_t units);
  void fail(std::string error);
  void fail_at(const Token& token, Bytes what = "Syntax error");
  bool ok() const { return error_.empty(); }
  Error error() const { return {error_}; }

 private:
  void count_node();

  Lexer lexer_;
  const Definition& definition_;
  const QueryOptions& options_;
  Budget* budget_;                                   // may be null
  std::vector<std::pair<Bytes, Bytes>> parameters_;  // sorted
  size_t nodes_ = 0, parameter_bytes_ = 0;
  std::string error_;
};

}  // namespace cobnut::search
