#include "cli/check/keys/element_sizes.h"

#include <algorithm>
#include <cmath>

namespace cobnut::cli::check {

void ElementSizes::add(size_t bytes) {
  pieces_.back().count++;
  pieces_.back().bytes += static_cast<double>(bytes);
  count_++;
  bytes_ += static_cast<double>(bytes);
}

// The variance comes from the differences of neighbors, since a slow drift does not mislead pieces
// that are spread evenly.
double ElementSizes::error(int64_t length) const {
  if (bytes_ == 0) return 0;
  const auto surplus = [&](const Piece& piece) { return piece.bytes - mean() * piece.count; };
  double variance = 0;
  for (size_t i = 1; i < pieces_.size(); i++)
    variance += std::pow(surplus(pieces_[i]) - surplus(pieces_[i - 1]), 2) / 2;
  const double unread_share = std::max(1 - count_ / static_cast<double>(length), 0.0);
  return std::sqrt(variance * unread_share) / bytes_;
}

}  // namespace cobnut::cli::check
