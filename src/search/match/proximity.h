// Where the operands of an intersection occur in one document, and how near to each other that is.
// An operand with several words occurs at each of them.
// Owner: the query's thread. It keeps its memory from one document to the next.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "search/budget.h"

namespace cobnut::search {

class Positions {
 public:
  explicit Positions(Budget& budget) : budget_(budget), memory_(budget) {}

  void clear();
  void add(uint32_t position) {
    if (all_.size() < all_.capacity() || memory_.grow(all_)) all_.push_back(position);
  }
  void end_operand();  // An operand without positions is left out.
  // In place of end_operand(), before the first operand: no slop counts these positions.
  void end_uncounted();

  // -- Each of these uses the positions up. `slop` counts the other words between the operands.
  bool are_near(uint32_t slop);
  bool are_near_in_order(uint32_t slop);
  // The root of the sum of the squared least distances between successive operands; at least 1.
  double distance_penalty();

 private:
  struct Operand {
    uint32_t at, end;  // in all_
  };

  void sort_from(uint32_t begin);
  bool fits(uint32_t first, uint32_t last, uint32_t slop) const;
  uint32_t least_distance(Operand a, Operand b);

  Budget& budget_;
  Reservation memory_;
  std::vector<uint32_t> all_;
  std::vector<Operand> operands_;
  uint32_t uncounted_ = 0;  // so many stand at the front of all_
};

}  // namespace cobnut::search
