// Chooses the parts of a text that SUMMARIZE returns.
//
// Marks that are near each other share a fragment, which has context on both sides. The fragments
// with the most operands of the query win, and then those with the most marks.
//
// Owner: the query's thread. The cost is linear in the text, whatever FRAGS and LEN are.
#pragma once

#include <span>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/snippet/marker.h"
#include "search/snippet/snippet_options.h"

namespace cobnut::search {

// In the order of the text. The contexts of two neighbours may overlap.
// ENSURES: they begin and end at grapheme boundaries, and cut no mark.
std::vector<TextRange> best_fragments(Bytes text, std::span<const Mark> marks,
                                      const Summary& summary, Budget& budget);

// For a text without marks: its beginning, about as long as all fragments together.
TextRange leading_fragment(Bytes text, const Summary& summary, Budget& budget);

}  // namespace cobnut::search
