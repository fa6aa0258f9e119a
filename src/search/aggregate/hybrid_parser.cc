// Reads FT.HYBRID. Its VSIM clause becomes a query of dialect 2, which any Finder can answer.
#include <algorithm>
#include <cctype>
#include <cfloat>

#include "base/format.h"
#include "base/text.h"
#include "search/aggregate/hybrid.h"
#include "search/aggregate/pipeline_parser.h"

namespace cobnut::search {
namespace aggregation {
namespace {

std::string escaped_name(Bytes name) {
  std::string text;
  for (const uint8_t byte : name) {
    if (byte != '_' && (ispunct(byte) || isspace(byte))) text += '\\';
    text += byte;
  }
  return text;
}

class HybridParser {
 public:
  HybridParser(std::span<const Bytes> args, const Definition& definition)
      : definition_(definition), args_(args) {}

  Result<HybridRequest> run(const QueryOptions& defaults) {
    Selection& selection = plan_.search.selection;
    selection.options = defaults;
    selection.options.dialect = std::max(defaults.dialect, 2);
    selection.with_scores = true;
    args_.accept("2");  // the number of queries is optional
    search();
    vsim();
    while (!args_.empty()) {
      if (args_.accept("NOSORT"))
        plan_.is_ranked = false;
      else if (!is_combined_ && args_.accept("COMBINE"))
        combine();
      else
        clauses_.clause();
    }
    if (selection.options.dialect < 2) args_.fail("FT.HYBRID needs DIALECT 2 or higher");
    complete_pipeline();
    if (!args_.ok()) return args_.error();
    RETURN_IF_ERROR(bind_pipeline(plan_.pipeline, definition_, selection));
    selection.limit = window_ > kRowsMax ? Selection::kAll : window_;
    RETURN_IF_ERROR(make_vector_selection());
    return HybridRequest{options_, std::make_shared<const Plan>(std::move(plan_))};
  }

 private:
  using Plan = HybridRequest::Plan;

  static bool take_score_name(PipelineArgs& args, std::string& name) {
    if (!args.accept("YIELD_SCORE_AS")) return false;
    name = args.arg();
    return true;
  }

  void search() {
    args_.expect("SEARCH");
    plan_.search.selection.query = args_.arg();
    while (!args_.empty()) {
      if (equal_ignore_case(args_.peek(), "SCORER"))
        clauses_.query_option();
      else if (!take_score_name(args_, plan_.search.score_name))
        return;
    }
  }

  void vsim() {
    args_.expect("VSIM");
    const std::string name = args_.property();
    field_ = definition_.find(name);
    if (field_ == nullptr || field_->type != FieldType::kVector)
      return args_.fail("Expected a VECTOR field at " + quoted_name(name));
    vector_ = args_.arg();
    if (args_.accept("KNN"))
      knn(args_.part());
    else if (args_.accept("RANGE"))
      range(args_.part());
    take_score_name(args_, plan_.vsim.score_name);
    if (args_.accept("FILTER")) filter();
    take_score_name(args_, plan_.vsim.score_name);
  }

  void knn(PipelineArgs args) {
    while (!args.empty()) {
      if (args.accept("K"))
        k_ = args.count(1);
      else if (args.accept("EF_RUNTIME"))
        add_graph_attribute("EF_RUNTIME", args.count(1));
      else if (args.accept("SHARD_K_RATIO"))
        args.real(DBL_MIN, 1);  // a hint: nodes return all K
      else if (!take_score_name(args, plan_.vsim.score_name))
        args.expect_end();
    }
  }

  void range(PipelineArgs args) {
    while (!args.empty()) {
      if (args.accept("RADIUS"))
        radius_ = args.real(0, DBL_MAX);
      else if (args.accept("EPSILON"))
        add_graph_attribute("EPSILON", args.real(DBL_MIN, DBL_MAX));
      else if (!take_score_name(args, plan_.vsim.score_name))
        args.expect_end();
    }
    if (!radius_) args.expect("RADIUS");
  }

  // The count is optional.
  void filter() {
    if (!parse_uint(args_.peek())) return filter_arguments(args_);
    PipelineArgs args = args_.part();
    filter_arguments(args);
    args.expect_end();
  }

  void filter_arguments(PipelineArgs& args) {
    filter_ = args.arg();
    if (args.accept("POLICY")) {
      const bool scans = args.accept("ADHOC") || args.accept("ADHOC_BF");
      if (!scans) args.expect("BATCHES");
      attributes_ += scans ? "; $HYBRID_POLICY: ADHOC_BF" : "; $HYBRID_POLICY: BATCHES";
    }
    if (args.accept("BATCH_SIZE")) attributes_ += "; $BATCH_SIZE: " + to_text(args.count(1));
  }

  // RedisVL sends these for FLAT too, which is exact anyway.
  void add_graph_attribute(const std::string& name, double value) {
    if (field_->vector.algorithm == VectorAlgorithm::kHnsw)
      attributes_ += "; $" + name + ": " + format_double(value);
  }

  void combine() {
    is_combined_ = true;
    const bool is_linear = plan_.is_linear = args_.accept("LINEAR");
    if (!is_linear && !args_.accept("RRF")) return args_.fail_argument("Expected RRF or LINEAR");
    for (PipelineArgs args = args_.part(); !args.empty();) {
      if (args.accept("WINDOW"))
        window_ = args.count(1);
      else if (!is_linear && args.accept("CONSTANT"))
        plan_.rank_constant = args.real(0, DBL_MAX);
      else if (is_linear && args.accept("ALPHA"))
        plan_.search.weight = args.real(-DBL_MAX, DBL_MAX);
      else if (is_linear && args.accept("BETA"))
        plan_.vsim.weight = args.real(-DBL_MAX, DBL_MAX);
      else if (!take_score_name(args, score_name_))
        args.expect_end();
    }
    take_score_name(args_, score_name_);
  }

  // Without LOAD, a row has its key and its score.
  void complete_pipeline() {
    Pipeline& pipeline = plan_.pipeline;
    pipeline.shows_sort_fields = false;
    const bool has_load = pipeline.load_all || !pipeline.loads.empty();
    if (options_.cursor && (has_load || !pipeline.steps.empty()))
      return args_.fail(not_supported("WITHCURSOR with LOAD or steps in FT.HYBRID"));
    if (!has_load) pipeline.loads.push_back({kKeyProperty, kKeyProperty});
    if (!has_load && score_name_.empty()) score_name_ = kScoreProperty;
    const std::string* const names[] = {&score_name_, &plan_.search.score_name,
                                        &plan_.vsim.score_name};
    for (size_t i = 0; i < std::size(names); ++i) {
      const std::string& name = *names[i];
      if (!name.empty() && (name == *names[(i + 1) % std::size(names)] || definition_.find(name)))
        return args_.fail("Property " + quoted_name(name) + " already exists");
    }
    if (!score_name_.empty()) {
      std::erase_if(pipeline.loads, [&](const LoadItem& load) { return load.name == score_name_; });
      pipeline.loads.push_back({kScoreProperty, score_name_});
    }
    if (!clauses_.is_limited()) pipeline.steps.emplace_back(LimitStep());
  }

  Status make_vector_selection() {
    plan_.metric = field_->vector.metric;
    Selection& selection = plan_.vsim.selection = plan_.search.selection;
    selection.with_scores = false;
    selection.loads.insert(selection.loads.begin(), {Plan::kDistanceName, Plan::kDistanceName});
    const std::optional<std::string> parameter = vector_parameter(selection.options);
    if (!parameter) return Error{"No such parameter " + quoted_name(vector_.substr(1))};
    const std::string field = '@' + escaped_name(field_->name);
    const std::string end =
        " $" + *parameter + "]=>{$YIELD_DISTANCE_AS: " + Plan::kDistanceName + attributes_ + '}';
    if (radius_) {
      selection.query = field + ":[VECTOR_RANGE " + format_double(*radius_) + end;
      if (filter_ != "*") selection.query += " (" + filter_ + ')';
      selection.order = Selection::Order::kField;
      selection.sort_by = Plan::kDistanceName;
    } else {
      selection.query = formatted("({})=>[KNN {} {}{}", filter_, std::min(k_, window_), field, end);
    }
    return Ok{};
  }

  // The vector is a parameter. Clients of Redis 8.4 also send its bytes, which may begin with "$".
  std::optional<std::string> vector_parameter(QueryOptions& options) const {
    if (vector_.starts_with('$')) {
      for (const auto& [name, value] : options.parameters) {
        if (name == vector_.substr(1)) return name;
      }
      if (vector_.size() != field_->vector.bytes() || is_utf8(vector_)) return std::nullopt;
    }
    return options.parameters.emplace_back("__vsim_vector", vector_).first;
  }

  const Definition& definition_;
  PipelineArgs args_;
  Plan plan_;
  RequestOptions options_;
  PipelineParser clauses_{args_, plan_.pipeline, plan_.search.selection, options_};

  const Field* field_ = nullptr;
  Bytes vector_;
  bool is_combined_ = false;
  uint64_t k_ = 10, window_ = 20;
  std::optional<double> radius_;
  std::string filter_ = "*", attributes_, score_name_;
};

}  // namespace
}  // namespace aggregation

Result<HybridRequest> parse_hybrid(std::span<const Bytes> args, const Definition& definition,
                                   const QueryOptions& defaults) {
  return aggregation::HybridParser(args, definition).run(defaults);
}

}  // namespace cobnut::search
