// Keeps the best of a stream of matches.
//
// Owner: the query's thread. Cost: 48 bytes for each that is kept. A match takes one comparison if
// it is rejected, or if all have come in order. Else it takes O(log capacity).
#pragma once

#include <cmath>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/match/match.h"
#include "search/run/selection.h"

namespace cobnut::search {

// Keys compare by their numbers, and then by their texts.
struct RankKey {
  double number = 0;  // NaN: there is no value, which comes last in both directions
  Bytes text = {};

  static RankKey none() { return {NAN}; }
  static RankKey of(const RowValue& value);
};

struct Ranked {
  Match match;
  uint64_t arrival;  // how many were added before it
  double number;
  std::unique_ptr<std::string> text;  // null: empty

  RankKey key() const { return {number, text == nullptr ? Bytes() : Bytes(*text)}; }
  size_t bytes() const { return sizeof(Ranked) + (text ? sizeof(std::string) + text->size() : 0); }
};

class Ranking {
 public:
  struct Direction {
    bool keys_descend = false;
    bool arrivals_descend = false;  // among equal keys
  };

  Ranking(uint64_t capacity, Direction direction, Budget& budget)
      : capacity_(capacity), direction_(direction), budget_(budget) {}
  ~Ranking() { budget_.give_back(bytes_); }

  void add(RankKey key, const Match& match = {});
  uint64_t arrivals() const { return arrivals_; }
  const std::vector<Ranked>& finish();  // the best first

 private:
  bool precedes(RankKey key, uint64_t arrival, const Ranked& other) const;
  auto order() const {
    return [this](const Ranked& a, const Ranked& b) { return precedes(a.key(), a.arrival, b); };
  }
  void drop_worst();
  void append(RankKey key, uint64_t arrival, const Match& match);

  const uint64_t capacity_;
  const Direction direction_;
  Budget& budget_;
  std::vector<Ranked> kept_;
  bool is_heap_ = false;  // with the worst on top; else they are sorted
  uint64_t arrivals_ = 0;
  size_t bytes_ = 0;
};

}  // namespace cobnut::search
