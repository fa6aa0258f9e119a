// The clauses HIGHLIGHT and SUMMARIZE of FT.SEARCH. Plain data; any thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "search/schema/arg_reader.h"

namespace cobnut::search {

struct Highlight {
  std::vector<std::string> fields = {};  // empty: all
  std::string open_tag = "<b>", close_tag = "</b>";
};

struct Summary {
  std::vector<std::string> fields = {};  // empty: all
  size_t fragments = 3;
  size_t context_words = 20;  // on both sides of a match together
  std::string separator = "... ";
};

// Each clause may come several times, for different fields.
struct SnippetOptions {
  static constexpr size_t kClausesMax = 64;
  static constexpr size_t kMarkupBytesMax = 1024;  // for a tag or a separator

  std::vector<Highlight> highlights;
  std::vector<Summary> summaries;

  bool empty() const { return highlights.empty() && summaries.empty(); }
  bool read_clause(ArgReader& args);  // False: the next argument begins no clause.
};

}  // namespace cobnut::search
