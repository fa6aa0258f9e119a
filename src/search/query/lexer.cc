// Each scan function fills in the token that its text begins with, and returns its size, or 0.
#include "search/query/lexer.h"

#include <algorithm>

#include "search/text/characters.h"

namespace cobnut::search {
namespace {

using TokenKind = Token::Kind;

constexpr size_t kScanUnits = 5;  // Budget units that scanning one token costs

// A point only begins a number where it does not end a word.
size_t number_size(Bytes text, bool follows_word) {
  const auto has = [&](size_t at, Bytes bytes) {
    return at < text.size() && bytes.find(text[at]) != Bytes::npos;
  };
  size_t end = 0;
  const auto take_digits = [&](size_t at) {
    while (at < text.size() && is_digit(text[at])) end = ++at;
  };
  const size_t first = has(0, "-") ? 1 : 0;
  take_digits(first);
  const size_t point = std::max(first, end);
  if (has(point, ".") && (point > 0 || !follows_word)) take_digits(point + 1);
  if (end > 0 && has(end, "eE")) take_digits(end + (has(end + 1, "+-") ? 2 : 1));
  return end;
}

// The size of a text in quotes, with both quotes, or 0.
size_t quoted_size(Bytes text) {
  if (!text.starts_with('"') && !text.starts_with('\'')) return 0;
  for (size_t at = 1; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    if (text[at] == text[0]) return at + 1;
  }
  return 0;
}

size_t scan_wildcard(Bytes text, Token& token) {
  const size_t size = text[0] == 'w' ? quoted_size(text.substr(1)) : 0;
  if (size == 0) return 0;
  const Bytes inner = text.substr(2, size - 2);
  const bool is_parameter =
      inner.size() > 1 && inner[0] == '$' && word_size(inner.substr(1)) == inner.size() - 1;
  token = {TokenKind::kPattern, inner.substr(is_parameter), is_parameter,
           TermPattern::Kind::kWildcard};
  return 1 + size;
}

size_t scan_field(Bytes text, Token& token) {
  const size_t size = text[0] == '@' ? word_size(text.substr(1)) : 0;
  if (size == 0) return 0;
  token = {TokenKind::kField, text.substr(1, size)};
  return 1 + size;
}

size_t scan_sign(Bytes text, Token& token) {
  const bool is_arrow = text.starts_with("=>");
  if (!is_arrow && Bytes("()[]{}|-~%*:;\"").find(text[0]) == Bytes::npos) return 0;
  token = {TokenKind::kSign, text.substr(0, is_arrow ? 2 : 1)};
  return token.text.size();
}

size_t scan_comparison(Bytes text, Token& token) {
  for (const Bytes sign : {"==", "!=", "<=", ">=", "<", ">"}) {
    token = {TokenKind::kComparison, sign};
    if (text.starts_with(sign)) return sign.size();
  }
  return 0;
}

}  // namespace

void Lexer::advance() {
  for (Token next; at_ < text_.size(); ++at_) {
    if (is_space(text_[at_])) continue;
    if (budget_ != nullptr && !budget_->step(kScanUnits)) break;
    const size_t size = scan(text_.substr(at_), next);
    if (size == 0) continue;
    next.offset = at_;
    next.near = next.kind == TokenKind::kSign ? token_.near : next.text;
    token_ = next;
    at_ += size;
    return;
  }
  stop();
}

void Lexer::stop() {
  at_ = text_.size();
  token_ = {.offset = token_.offset, .near = token_.near};
}

size_t Lexer::scan(Bytes rest, Token& token) const {
  size_t size = dialect_ > 1 ? scan_wildcard(rest, token) : 0;
  if (size == 0) size = scan_term(rest, token);
  if (size == 0) size = scan_field(rest, token);
  if (size == 0) size = scan_sign(rest, token);
  if (size == 0 && token_.kind == TokenKind::kField) size = scan_comparison(rest, token);
  return size;
}

size_t Lexer::scan_bare_term(Bytes rest, Token& token) const {
  if (const size_t size = dialect_ > 1 ? quoted_size(rest) : 0) {
    token = {TokenKind::kQuoted, rest.substr(1, size - 2)};
    return size;
  }
  if (rest.starts_with('$')) {
    token = {TokenKind::kWord, rest.substr(1, word_size(rest.substr(1))), true};
    return token.text.empty() ? 0 : 1 + token.text.size();
  }
  const bool follows_word = at_ > 0 && is_word_byte(text_[at_ - 1]);
  token = {TokenKind::kWord,
           rest.substr(0, std::max(word_size(rest), number_size(rest, follows_word)))};
  return token.text.size();
}

size_t Lexer::scan_term(Bytes rest, Token& token) const {
  const bool has_first_star = rest[0] == '*';
  rest.remove_prefix(has_first_star);
  const size_t size = scan_bare_term(rest, token);
  if (size == 0) return 0;
  const bool has_last_star = rest.substr(size).starts_with('*');
  if (has_first_star || has_last_star) token.kind = TokenKind::kPattern;
  if (has_first_star) {
    token.pattern = has_last_star ? TermPattern::Kind::kInfix : TermPattern::Kind::kSuffix;
  }
  return has_first_star + size + has_last_star;
}

}  // namespace cobnut::search
