#include "search/run/search.h"

#include <algorithm>
#include <string>
#include <utility>

#include "search/run/options.h"
#include "search/schema/arg_reader.h"

namespace cobnut::search {
namespace {

constexpr size_t kReturnedMax = 4096, kFiltersMax = 1024;
constexpr Bytes kUnsupportedOptions[] = {"EXPLAINSCORE", "PAYLOAD", "WITHPAYLOADS"};

class SearchParser {
 public:
  SearchParser(std::span<const Bytes> args, const Definition& definition)
      : all_args_(args), args_(args), definition_(definition) {}

  Result<SearchRequest> parse(const QueryOptions& defaults) {
    selection_.options = defaults;
    selection_.query = args_.arg();
    while (args_.left() > 0) read_option();
    if (!args_.ok()) return args_.error();
    if (!request_.with_content) selection_.loads.clear();
    if (request_.with_content && selection_.loads.empty()) load_everything();
    if (selection_.order == Selection::Order::kField) put_sort_field_first();
    for (LoadItem& load : selection_.loads)
      load.as_array = selection_.options.dialect >= kDialectOfArrays;
    return std::move(request_);
  }

 private:
  void read_option() {
    if (args_.accept("LIMIT")) return read_limit();
    if (args_.accept("RETURN")) return read_return();
    if (args_.accept("SORTBY")) return read_sort();
    if (args_.accept("FILTER")) return read_filter();
    if (args_.accept("GEOFILTER")) return read_geo_filter();
    if (args_.accept("FORMAT")) return read_format();
    if (args_.accept("EXPANDER")) return read_expander();
    if (request_.snippets.read_clause(args_)) return;
    // The total is always exact, which suits both.
    if (args_.accept("WITHCOUNT") || args_.accept("WITHOUTCOUNT")) return;
    if (args_.accept("NOCONTENT"))
      request_.with_content = false;
    else if (args_.accept("WITHSCORES"))
      selection_.with_scores = true;
    else if (args_.accept("WITHSORTKEYS"))
      request_.with_sort_keys = true;
    else
      read_shared_option();
  }

  void read_shared_option() {
    const std::span<const Bytes> rest = all_args_.last(args_.left());
    Result<size_t> taken = parse_query_option(rest, selection_, request_.timeout_ms);
    if (!taken) return args_.fail(taken.error());
    if (*taken == 0) return refuse_option();
    args_ = ArgReader(rest.subspan(*taken));
  }

  void refuse_option() {
    if (const std::optional<size_t> known = find_name(kUnsupportedOptions, args_.peek()))
      return args_.fail(not_supported(kUnsupportedOptions[*known]));
    args_.fail("Unknown argument `" + shown(args_.peek()) + "` at position " +
               std::to_string(all_args_.size() - args_.left()) + " for <main>");
  }

  void read_limit() {
    selection_.offset = read_row_count("OFFSET");
    selection_.limit = read_row_count("LIMIT");
  }

  uint64_t read_row_count(Bytes name) {
    const uint64_t count = args_.integer(0, INT64_MAX);
    if (count > kRowsMax)
      args_.fail(std::string(name) + " exceeds maximum of " + std::to_string(kRowsMax));
    return count;
  }

  void read_return() {
    ArgReader items(args_.list(kReturnedMax - selection_.loads.size()));
    if (items.left() == 0) request_.with_content = false;
    while (items.left() > 0) {
      const Bytes source = items.arg(), name = items.accept("AS") ? items.arg() : source;
      selection_.loads.push_back({std::string(source), std::string(name)});
    }
    if (!items.ok()) args_.fail("RETURN path AS name - must be accompanied with NAME");
  }

  void read_sort() {
    if (selection_.order == Selection::Order::kField)
      return args_.fail("Multiple SORTBY steps are not allowed");
    selection_.order = Selection::Order::kField;
    Bytes name = args_.arg();
    if (name.starts_with('@') && definition_.find(name) == nullptr) name.remove_prefix(1);
    selection_.sort_by = name;
    selection_.descending = !args_.accept("ASC") && args_.accept("DESC");
  }

  void read_filter() {
    const FieldNumber field = read_filtered_field(FieldType::kNumeric, "numeric");
    const Bytes min = args_.arg(), max = args_.arg();
    Result<NumberRange> numbers = parse_number_range(min, max);
    if (!numbers) return args_.fail(numbers.error());
    selection_.filters.push_back({.field = field, .numbers = *numbers});
  }

  void read_geo_filter() {
    const FieldNumber field = read_filtered_field(FieldType::kGeo, "geo");
    const Bytes longitude = args_.arg(), latitude = args_.arg();
    const Bytes radius = args_.arg(), unit = args_.arg();
    Result<GeoCircle> circle = parse_geo_circle(longitude, latitude, radius, unit);
    if (!circle) return args_.fail(circle.error());
    selection_.filters.push_back({.field = field, .circle = *circle});
  }

  FieldNumber read_filtered_field(FieldType type, const char* type_name) {
    if (selection_.filters.size() == kFiltersMax)
      args_.fail("ERR a query has at most " + std::to_string(kFiltersMax) + " filters");
    const Bytes name = args_.arg();
    const Field* const field = definition_.find(name);
    if (field != nullptr && field->type == type) return field->number;
    args_.fail("Field '" + shown(name) + "' is not a " + type_name + " field");
    return 0;
  }

  void read_format() {
    if (!args_.accept("STRING")) args_.fail(not_supported("FORMAT " + shown(args_.arg())));
  }

  // Every query is expanded by synonyms and stems, unless it is VERBATIM.
  void read_expander() {
    if (!args_.accept("SYNONYM")) args_.fail(not_supported("EXPANDER " + shown(args_.arg())));
  }

  void load_everything() {
    selection_.load_all = selection_.with_distances = true;
    if (selection_.order != Selection::Order::kField) return;
    const Field* const field = definition_.find(selection_.sort_by);
    if (field == nullptr) return;
    selection_.loads.push_back({field->name, field->name});
    // In Redis's replies, the hash's own text then stands for the number that was sorted by.
    request_.has_raw_sort_keys =
        definition_.on == KeyType::kHash && !field->sortable && field->name == field->identifier;
  }

  // Redis does so whatever the order of RETURN, and some clients read a row by position.
  void put_sort_field_first() {
    std::vector<LoadItem>& loads = selection_.loads;
    const auto sorted = std::ranges::find(loads, selection_.sort_by, &LoadItem::name);
    if (sorted != loads.end()) std::rotate(loads.begin(), sorted, sorted + 1);
  }

  const std::span<const Bytes> all_args_;
  ArgReader args_;
  const Definition& definition_;
  SearchRequest request_;
  Selection& selection_ = request_.selection;
};

}  // namespace

Result<SearchRequest> parse_search(std::span<const Bytes> args, const Definition& definition,
                                   const QueryOptions& defaults) {
  return SearchParser(args, definition).parse(defaults);
}

}  // namespace cobnut::search
