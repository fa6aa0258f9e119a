// ElementSizes tells how well the elements that were read stand for all of a collection. They come
// in pieces, such as the ranges of a list or the pages of a scan. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cobnut::cli::check {

class ElementSizes {
 public:
  void begin_piece() { pieces_.emplace_back(); }
  void add(size_t bytes);  // REQUIRES: a piece has begun.

  double mean() const { return count_ > 0 ? bytes_ / count_ : 0; }
  // Returns the standard error of mean(), as a share of it, if there are `length` elements in all.
  double error(int64_t length) const;

 private:
  struct Piece {
    double count = 0, bytes = 0;
  };

  std::vector<Piece> pieces_;
  double count_ = 0, bytes_ = 0;
};

}  // namespace cobnut::cli::check
