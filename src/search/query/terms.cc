// The operands of a query that name terms: words, phrases, patterns and tags.
#include <algorithm>
#include <set>
#include <utility>

#include "search/query/operands.h"
#include "search/text/characters.h"
#include "search/text/synonyms.h"
#include "search/text/tokenizer.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

using Kind = QueryNode::Kind;

constexpr char kNeedsIndexEmpty[] =
    "Use `INDEXEMPTY` in field creation in order to index and query for empty strings";

std::optional<TextFields> unless_empty(std::vector<FieldNumber> numbers) {
  if (numbers.empty()) return std::nullopt;
  return TextFields(std::move(numbers));
}

const StopWords& stop_words_of(const TokenReader& in) {
  static const StopWords kNone(std::span<const Bytes>{});
  return in.options().no_stop_words ? kNone : in.definition().stop_words;
}

std::string word_of(TokenReader& in, const Token& token) {
  return lowered(unescaped(in.text_of(token)));
}

// Only the text of a wildcard pattern still has its escapes.
std::optional<TermPattern> pattern_of(const TokenReader& in, const Token& token, Bytes text,
                                      bool keeps_case) {
  const bool is_wildcard = token.pattern == TermPattern::Kind::kWildcard;
  if (!is_wildcard && text.size() < in.options().affix_bytes_min) return std::nullopt;
  return TermPattern{.kind = token.pattern, .text = keeps_case ? std::string(text) : lowered(text)};
}

QueryNode either_node(TokenReader& in, QueryNode first, std::optional<QueryNode> second) {
  if (!second) return first;
  QueryNode node = in.make(Kind::kOr);
  node.children.push_back(std::move(first));
  node.children.push_back(std::move(*second));
  return node;
}

// Folding changes the number of characters, so a pattern is tried in both forms.
QueryNode with_folded_pattern(TokenReader& in, QueryNode node) {
  std::string text = case_folded(node.pattern.text);
  if (text == node.pattern.text) return node;
  QueryNode variant = node;
  variant.pattern.text = std::move(text);
  return either_node(in, std::move(node), std::move(variant));
}

TermPattern read_fuzzy(TokenReader& in) {
  TermPattern pattern{.kind = TermPattern::Kind::kFuzzy};
  while (pattern.distance < TermPattern::kDistanceMax && in.accept("%")) ++pattern.distance;
  pattern.text = word_of(in, in.expect(Token::Kind::kWord));
  for (int i = 0; i < pattern.distance; ++i) in.expect("%");
  return pattern;
}

QueryNode pattern_node(TokenReader& in, const TextScope& scope,
                       std::optional<TermPattern> pattern) {
  if (!pattern || !scope.all) return in.make(Kind::kNothing);
  QueryNode node = in.make(Kind::kTermPattern);
  node.fields = *scope.all;
  node.pattern = std::move(*pattern);
  return with_folded_pattern(in, std::move(node));
}

QueryNode term_node(TokenReader& in, const std::optional<TextFields>& fields, Bytes term) {
  if (!fields) return in.make(Kind::kNothing);
  QueryNode node = in.make(Kind::kTerm);
  node.fields = *fields;
  node.term = case_folded(term);
  return node;
}

QueryNode empty_text_node(TokenReader& in, const TextScope& scope) {
  if (scope.all && !scope.with_empty) in.fail(kNeedsIndexEmpty);
  return term_node(in, scope.with_empty, "");
}

// Without stems the query would silently miss documents.
void require_stemmer(TokenReader& in, Language language) {
  if (has_stemmer(language)) return;
  in.fail(std::string("ERR this server was built without libstemmer for ") + name_of(language) +
          "; add VERBATIM to the query, or NOSTEM to the TEXT fields");
}

QueryNode stemmed_node(TokenReader& in, const TextScope& scope, Bytes word) {
  if (in.options().verbatim || !scope.with_stems) return term_node(in, scope.all, word);

  const Language language = in.options().language.value_or(in.definition().language);
  require_stemmer(in, language);
  require_stemmer(in, in.definition().language);
  std::string marked(1, kStemMark);
  append_stem(marked, word, language);
  const Bytes stem = Bytes(marked).substr(1);
  std::vector<QueryNode> forms;
  forms.reserve(3);
  forms.push_back(term_node(in, scope.all, word));
  forms.push_back(term_node(in, scope.with_stems, marked));
  if (stem != word) forms.push_back(term_node(in, scope.with_stems, stem));
  return *in.join(Kind::kOr, std::move(forms));
}

std::optional<QueryNode> phrase_node(TokenReader& in, std::vector<QueryNode> terms) {
  std::optional<QueryNode> node = in.join(Kind::kAnd, std::move(terms));
  if (node && node->kind == Kind::kAnd) {
    node->is_phrase = true;
    node->slop = 0;
    node->in_order = true;
  }
  return node;
}

Tokenizer tokenizer_for(const TokenReader& in, Bytes text) {
  static const Field kWithoutStems{.no_stem = true};
  Tokenizer words(text, kWithoutStems, in.definition().stop_words, Language::kEnglish);
  if (in.options().no_stop_words) words.keep_stop_words();
  return words;
}

void add_phrase_terms(TokenReader& in, const TextScope& scope, Bytes text,
                      std::vector<QueryNode>& terms) {
  for (Tokenizer words = tokenizer_for(in, text); in.ok() && words.next();) {
    if (words.role() == Tokenizer::Role::kCompound) continue;
    terms.push_back(term_node(in, scope.all, words.has_pair() ? words.variant() : words.word()));
    terms.back().is_filler = words.role() == Tokenizer::Role::kFiller;
  }
}

// A synonym is searched for as a phrase. It weighs less, so the word that was asked for leads.
QueryNode word_node(TokenReader& in, const TextScope& scope, Bytes word) {
  constexpr double kSynonymWeight = 0.5;
  QueryNode own = stemmed_node(in, scope, word);
  if (in.options().synonyms == nullptr || in.options().verbatim || !in.ok()) return own;
  std::vector<QueryNode> alternatives;
  alternatives.push_back(std::move(own));
  std::set<Bytes> seen;
  for (const Bytes synonym : in.options().synonyms->of(word)) {
    in.step(TokenReader::kNodeUnits + synonym.size());
    if (!seen.insert(synonym).second) continue;
    std::vector<QueryNode> terms;
    add_phrase_terms(in, scope, synonym, terms);
    std::optional<QueryNode> phrase = phrase_node(in, std::move(terms));
    if (!phrase) continue;
    phrase->weight = kSynonymWeight;
    alternatives.push_back(std::move(*phrase));
  }
  return *in.join(Kind::kOr, std::move(alternatives));
}

// All parts of the text must occur. A run of CJK characters is a phrase of its pairs.
std::optional<QueryNode> parts_node(TokenReader& in, const TextScope& scope, Bytes text) {
  std::vector<QueryNode> parts, pairs;
  for (Tokenizer words = tokenizer_for(in, text); in.ok() && words.next();) {
    in.step(words.word().size());
    if (words.has_pair()) {
      pairs.push_back(term_node(in, scope.all, words.variant()));
    } else if (!pairs.empty()) {
      parts.push_back(*phrase_node(in, std::exchange(pairs, {})));
    } else if (words.role() == Tokenizer::Role::kWord || words.role() == Tokenizer::Role::kJoined) {
      parts.push_back(word_node(in, scope, words.word()));
    }
  }
  return in.join(Kind::kAnd, std::move(parts));
}

std::optional<QueryNode> read_word(TokenReader& in, const TextScope& scope) {
  const Token token = in.expect(Token::Kind::kWord);
  const Bytes text = in.text_of(token);
  const std::string word = lowered(unescaped(text));
  if (word.empty()) return empty_text_node(in, scope);
  if (word[0] == kStemMark) return in.make(Kind::kNothing);  // A parameter may hold any byte.
  if (stop_words_of(in).contains(word)) return std::nullopt;
  QueryNode whole = word_node(in, scope, word);
  const bool has_several = token.is_parameter && word_size(text) < text.size();
  if (!has_several && !is_compound(word)) return whole;
  std::optional<QueryNode> parts = parts_node(in, scope, text);
  if (parts && parts->term == word) return whole;  // It is one pair.
  whole.is_filler = !parts && !token.is_parameter;
  return either_node(in, std::move(whole), std::move(parts));
}

// A CJK word may begin and end at any character. So an affix also matches as a phrase.
QueryNode read_text_pattern(TokenReader& in, const TextScope& scope) {
  const Token token = in.take();
  const Bytes text = in.text_of(token);
  if (token.pattern == TermPattern::Kind::kWildcard)
    return pattern_node(in, scope, pattern_of(in, token, text, false));
  std::vector<QueryNode> terms;
  if (is_compound(text)) add_phrase_terms(in, scope, text, terms);
  return either_node(in, pattern_node(in, scope, pattern_of(in, token, unescaped(text), false)),
                     phrase_node(in, std::move(terms)));
}

// From dialect 2 on, a phrase is cut into words as a document is.
std::optional<QueryNode> read_quoted(TokenReader& in, const TextScope& scope) {
  const Bytes text = in.take().text;
  if (text.empty()) return empty_text_node(in, scope);
  std::vector<QueryNode> terms;
  add_phrase_terms(in, scope, text, terms);
  return phrase_node(in, std::move(terms));
}

// In dialect 1, a phrase holds only words. Redis OM expects the error for a leading stop word.
std::optional<QueryNode> read_phrase(TokenReader& in, const TextScope& scope) {
  std::vector<QueryNode> terms;
  do {
    const Token token = in.expect(Token::Kind::kWord);
    const std::string word = word_of(in, token);
    if (is_compound(word)) {
      add_phrase_terms(in, scope, token.text, terms);
    } else if (!stop_words_of(in).contains(word)) {
      terms.push_back(term_node(in, scope.all, word));
    }
    if (terms.empty()) in.fail_at(token);
  } while (in.ok() && !in.accept("\""));
  return phrase_node(in, std::move(terms));
}

// Bare words form one tag, with one blank between two of them. A parameter stands for its exact
// bytes. But Redis unescapes it, so some clients escape its punctuation. That is a second reading,
// unless the value has two backslashes in a row.
struct TagReadings {
  std::string exact, as_in_redis;

  void append(TokenReader& in, const Token& token, Bytes before = "") {
    const Bytes text = in.text_of(token);
    const bool is_raw = token.is_parameter && text.find("\\\\") != Bytes::npos;
    const std::string plain = is_raw ? std::string(text) : unescaped(text);
    exact.append(before).append(token.is_parameter ? text : Bytes(plain));
    as_in_redis.append(before).append(plain);
  }
};

TagReadings read_tag_text(TokenReader& in) {
  TagReadings text;
  if (in.sees(Token::Kind::kQuoted) || in.sees(Token::Kind::kPattern)) {
    text.append(in, in.take());
    return text;
  }
  const bool is_quoted = in.accept("\"");
  text.append(in, in.expect(Token::Kind::kWord));
  while (in.sees(Token::Kind::kWord)) text.append(in, in.take(), " ");
  if (is_quoted) in.expect("\"");
  return text;
}

QueryNode tag_node(TokenReader& in, const Field& field, const Token& token, Bytes text) {
  if (token.kind == Token::Kind::kPattern) {
    std::optional<TermPattern> pattern = pattern_of(in, token, text, field.case_sensitive);
    QueryNode node = in.make(pattern ? Kind::kTagPattern : Kind::kNothing, field.number);
    if (pattern) node.pattern = std::move(*pattern);
    return field.case_sensitive ? node : with_folded_pattern(in, node);
  }
  QueryNode node = in.make(Kind::kTag, field.number);
  node.term = field.case_sensitive ? std::string(text) : case_folded(lowered(text));
  if (text.empty() && !field.index_empty) in.fail(kNeedsIndexEmpty);
  return node;
}

QueryNode read_tag(TokenReader& in, const Field& field) {
  const Token token = in.peek();
  if (token.pattern == TermPattern::Kind::kWildcard)
    return tag_node(in, field, token, in.text_of(in.take()));
  const TagReadings text = read_tag_text(in);
  QueryNode node = tag_node(in, field, token, text.exact);
  if (text.as_in_redis == text.exact) return node;
  return either_node(in, std::move(node), tag_node(in, field, token, text.as_in_redis));
}

}  // namespace

TextScope make_scope(const Definition& definition, std::vector<FieldNumber> numbers) {
  std::sort(numbers.begin(), numbers.end());
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  std::vector<FieldNumber> with_stems, with_empty;
  for (const FieldNumber number : numbers) {
    if (!definition.fields[number].no_stem) with_stems.push_back(number);
    if (definition.fields[number].index_empty) with_empty.push_back(number);
  }
  return {unless_empty(std::move(numbers)), unless_empty(std::move(with_stems)),
          unless_empty(std::move(with_empty))};
}

std::optional<QueryNode> read_text(TokenReader& in, const TextScope& scope) {
  if (in.sees(Token::Kind::kQuoted)) return read_quoted(in, scope);
  if (in.sees(Token::Kind::kPattern)) return read_text_pattern(in, scope);
  if (in.peek().is("%")) return pattern_node(in, scope, read_fuzzy(in));
  if (in.accept("\"")) return read_phrase(in, scope);
  return read_word(in, scope);
}

QueryNode read_tags(TokenReader& in, const Token& name) {
  static const Field kAbsent;
  const Field* field = in.field(name, FieldType::kTag);
  std::vector<QueryNode> tags;
  do {
    tags.push_back(read_tag(in, field ? *field : kAbsent));
  } while (in.accept("|"));
  in.expect("}");
  while (in.is_first_dialect() && in.peek().is("}")) in.take();  // as in Redis
  return field ? *in.join(Kind::kOr, std::move(tags)) : in.make(Kind::kNothing);
}

}  // namespace cobnut::search
