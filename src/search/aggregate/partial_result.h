// What one master contributes to an aggregation: the partial frame of its Sink, as bytes.
//
// A batch has whole rows. A row is the number of its values, and then these. A value is its kind,
// and then a number's members, or a length with a string's bytes or a list's values. All is
// little-endian. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "search/aggregate/frame.h"

namespace cobnut::search::aggregation {

struct PartialResult {
  uint64_t total = 0;  // Frame::total
  std::vector<std::string> batches = {};
};

// It gives the frame back to the budget, and takes nothing for the batches.
PartialResult write_part(Frame frame, Budget& budget);
// Appends rows that view `batch`. Bytes that do not fit the frame's columns fail the budget.
void read_batch(Bytes batch, Frame& frame, Budget& budget);

}  // namespace cobnut::search::aggregation
