// What FT.AGGREGATE and FT.HYBRID do with the rows of a Finder. A pipeline is read from arguments
// by a PipelineParser, completed by bind_pipeline(), and run by a PipelineRun.
// Plain data; any thread.
#pragma once

#include "search/aggregate/result_table.h"
#include "search/aggregate/steps.h"
#include "search/run/selection.h"

namespace cobnut::search::aggregation {

constexpr char kKeyProperty[] = "__key";
constexpr char kScoreProperty[] = "__score";
constexpr size_t kPropertiesMax = 2048;

// A column of the first frame.
struct PipelineInput {
  enum class Source : uint8_t {
    kKey,
    kScore,
    kValue,    // the row's value of this name, if it has one
    kLowered,  // the same in lower case, as a SORTABLE field has it
    kYielded,  // the same, but the query must yield this name
  };

  std::string name;
  Source source;
  bool is_hidden = false;  // only steps see it
};

struct Pipeline {
  std::vector<LoadItem> loads;
  bool load_all = false;
  std::vector<PipelineStep> steps;
  bool shows_sort_fields = true;  // Rows also have the fields that only SORTBY names.
  bool names_only = false;        // The table gets only the names of its keys. REQUIRES: no GROUPBY

  // -- set by bind_pipeline()
  std::vector<PipelineInput> inputs;
  std::optional<Selection> terms;  // has the query, if an expression calls matched_terms()

  bool has_groups() const;
};

// Gives each property its column, and makes `selection` load what the steps read. Its `with_scores`
// says whether there is a score.
Status bind_pipeline(Pipeline& pipeline, const Definition& definition, Selection& selection);

std::string unknown_property(Bytes name);

}  // namespace cobnut::search::aggregation
