// For tests: a list of documents that answers a query by testing each of them.
#pragma once

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "search/match/matcher.h"
#include "search/text/tokenizer.h"
#include "types/geo/geohash.h"

namespace cobnut::search {

struct ModelDocument : Document {
  struct Term {
    std::string text;
    const Field* field;
    int position;
  };

  ModelDocument(const Document& document, const Definition& definition) : Document(document) {
    int position = 0, previous = -1;
    for (const FieldValue value : values) {
      const Field& field = definition.fields[value.field];
      if (value.is_null) continue;
      if (field.type == FieldType::kTag) {
        for (TagSplitter split(value.bytes, field); split.next();) {
          tags.push_back({std::string(split.tag()), &field, 0});
        }
      }
      if (field.type != FieldType::kText) continue;
      if (std::exchange(previous, value.field) == value.field) position += 100;
      for (Tokenizer text(value.bytes, field, definition.stop_words, {}); text.next(); position++) {
        words.push_back({std::string(text.word()), &field, position});
        if (!text.stem().empty()) words.push_back({std::string(text.stem()), &field, position});
        length += field.weight;
      }
    }
    for (const Term& word : words) frequencies[word.text] += word.field->weight;
  }

  std::vector<Term> words, tags;
  std::map<std::string, double> frequencies;
  double length = 0;
};

using ModelDocuments = std::vector<std::shared_ptr<const ModelDocument>>;  // the oldest first

class Model {
 public:
  struct Hit {
    double score = 0;  // BM25STD
    std::vector<int> positions = {};
  };

  Model(const Definition& definition, const ModelDocuments& documents) : definition_(definition) {
    for (const auto& document : documents) {
      if (document->kind != Document::Kind::kIndexed) continue;
      count_++;
      length_ += document->length;
      for (const auto& [word, frequency] : document->frequencies) counts_[word]++;
      std::set<FieldTag> distinct;
      for (const auto& tag : document->tags) distinct.emplace(tag.field->number, tag.text);
      for (const FieldTag& tag : distinct) tag_counts_[tag]++;
    }
  }

  std::optional<Hit> test(const QueryNode& node, const ModelDocument& document) const {
    std::optional<Hit> hit = unweighted(node, document);
    if (hit) hit->score *= node.weight;
    return hit;
  }

 private:
  using Kind = QueryNode::Kind;
  using FieldTag = std::pair<FieldNumber, std::string>;

  std::optional<Hit> unweighted(const QueryNode& node, const ModelDocument& document) const {
    if (node.kind == Kind::kAll) return Hit{bm25(1, 1, document)};
    if (node.kind == Kind::kAnd || node.kind == Kind::kOr) return group(node, document);
    if (node.kind == Kind::kOptional) return test(node.children[0], document).value_or(Hit{});
    if (node.kind == Kind::kTerm || node.kind == Kind::kTermPattern) return word(node, document);
    if (node.kind == Kind::kTag || node.kind == Kind::kTagPattern) return tag(node, document);
    return passes(node, document) ? std::optional(Hit{}) : std::nullopt;
  }

  bool passes(const QueryNode& node, const ModelDocument& document) const {
    if (node.kind == Kind::kNot) return !test(node.children[0], document);
    if (node.kind == Kind::kVectorRange) {
      return distance_of(definition_, *node.vector, document) <= node.vector->radius;
    }
    for (const FieldValue value : document.values) {
      if (value.field != node.field) continue;
      if (node.kind == Kind::kMissing) return false;
      if (value.is_null) continue;
      if (node.kind == Kind::kNumbers && node.numbers.contains(value.number())) return true;
      if (node.kind == Kind::kGeo && is_inside(node.circle, value)) return true;
    }
    return node.kind == Kind::kMissing;
  }

  static bool is_inside(const GeoCircle& circle, const FieldValue& point) {
    const auto stored = geo::position_of(geo::score_of({point.longitude(), point.latitude()}));
    return geo::distance_m({circle.longitude, circle.latitude}, stored) <= circle.radius_meters;
  }

  static bool names(const QueryNode& node, Bytes term) {
    if (node.kind == Kind::kTerm || node.kind == Kind::kTag) return term == node.term;
    Budget budget;
    return !term.empty() && term[0] != kStemMark && node.pattern.matches(term, budget);
  }

  std::optional<Hit> word(const QueryNode& node, const ModelDocument& document) const {
    Hit hit;
    for (const auto& [text, field, position] : document.words) {
      if (!names(node, text) || !node.fields.contains(field->number)) continue;
      const double idf = std::log((count_ + 1) / (counts_.at(text) + 0.5));
      hit.score = std::max(hit.score, bm25(idf, document.frequencies.at(text), document));
      hit.positions.push_back(position);
    }
    return hit.positions.empty() ? std::nullopt : std::optional(hit);
  }

  std::optional<Hit> tag(const QueryNode& node, const ModelDocument& document) const {
    std::optional<Hit> best;
    for (const auto& [text, field, position] : document.tags) {
      if (field->number != node.field || !names(node, text)) continue;
      const double idf = std::log((count_ + 1) / (tag_counts_.at({node.field, text}) + 0.5));
      best = Hit{std::max(best ? best->score : 0, bm25(idf, 1, document))};
    }
    return best;
  }

  double bm25(double idf, double frequency, const ModelDocument& document) const {
    if (length_ == 0) return 0;
    return idf * frequency * 2.2 / (frequency + 0.3 + 0.9 * document.length * count_ / length_);
  }

  std::optional<Hit> group(const QueryNode& node, const ModelDocument& document) const {
    std::optional<Hit> sum;
    std::vector<std::vector<int>> operands;
    for (const QueryNode& child : node.children) {
      const std::optional<Hit> hit = test(child, document);
      if (!hit && node.kind == Kind::kAnd) return std::nullopt;
      if (!hit) continue;
      if (!sum) sum = Hit{};
      sum->score += hit->score;
      sum->positions.insert(sum->positions.end(), hit->positions.begin(), hit->positions.end());
      if (!hit->positions.empty()) operands.push_back(hit->positions);
    }
    const bool is_free =
        node.kind == Kind::kOr || (!node.in_order && node.slop == QueryNode::kAnySlop);
    return is_free || operands.size() < 2 || can_place(node, operands, {}) ? sum : std::nullopt;
  }

  // Tries every choice of one position for each operand.
  static bool can_place(const QueryNode& node, std::span<const std::vector<int>> rest,
                        std::vector<int> chosen) {
    if (rest.empty()) {
      const auto [first, last] = std::minmax_element(chosen.begin(), chosen.end());
      return *first != *last && *last - *first + 1 - std::ssize(chosen) <= node.slop;
    }
    for (const int position : rest.front()) {
      if (node.in_order && !chosen.empty() && position <= chosen.back()) continue;
      chosen.push_back(position);
      if (can_place(node, rest.subspan(1), chosen)) return true;
      chosen.pop_back();
    }
    return false;
  }

  const Definition& definition_;
  double count_ = 0, length_ = 0;
  std::map<std::string, int> counts_;  // number of documents that contain each word
  std::map<FieldTag, int> tag_counts_;
};

}  // namespace cobnut::search
