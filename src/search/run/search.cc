#include "search/run/search.h"

#include <algorithm>
#include <string>
#include <utility>

#include "search/run/options.h"
#include "search/schema/arg_reader.h"

namespace cobnut::search {
namespace {

constexpr size_t kReturnedMax = 4096, kFiltersMax = 1024;
constexpr Bytes kUnsupportedOptions[] = {"HIGHLIGHT", "SUMMARIZE",    "EXPLAINSCORE",
                                         "PAYLOAD",   "WITHPAYLOADS", "EXPANDER"};

class SearchParser {
 public:
  SearchParser(std::span<const Bytes> words, const Definition& definition)
      : all_words_(words), words_(words), definition_(definition) {}

  Result<SearchRequest> parse(const QueryOptions& defaults) {
    selection_.options = defaults;
    selection_.query = words_.word();
    while (words_.left() > 0) read_option();
    if (!words_.ok()) return words_.error();
    if (!request_.with_content) selection_.loads.clear();
    if (request_.with_content && selection_.loads.empty()) load_everything();
    if (selection_.order == Selection::Order::kField) put_sort_field_first();
    for (Load& load : selection_.loads)
      load.as_array = selection_.options.dialect >= kDialectOfArrays;
    return std::move(request_);
  }

 private:
  void read_option() {
    if (words_.accept("LIMIT")) return read_limit();
    if (words_.accept("RETURN")) return read_return();
    if (words_.accept("SORTBY")) return read_sort();
    if (words_.accept("FILTER")) return read_filter();
    if (words_.accept("GEOFILTER")) return read_geo_filter();
    if (words_.accept("FORMAT")) return read_format();
    // The total is always exact, which suits both.
    if (words_.accept("WITHCOUNT") || words_.accept("WITHOUTCOUNT")) return;
    if (words_.accept("NOCONTENT"))
      request_.with_content = false;
    else if (words_.accept("WITHSCORES"))
      selection_.with_scores = true;
    else if (words_.accept("WITHSORTKEYS"))
      request_.with_sort_keys = true;
    else
      read_shared_option();
  }

  void read_shared_option() {
    const std::span<const Bytes> rest = all_words_.last(words_.left());
    Result<size_t> taken = parse_query_option(rest, selection_, request_.timeout_ms);
    if (!taken) return words_.fail(taken.error());
    if (*taken == 0) return refuse_option();
    words_ = WordReader(rest.subspan(*taken));
  }

  void refuse_option() {
    if (const std::optional<size_t> known = find_name(kUnsupportedOptions, words_.peek()))
      return words_.fail(not_supported(kUnsupportedOptions[*known]));
    words_.fail("Unknown argument `" + shown(words_.peek()) + "` at position " +
                std::to_string(all_words_.size() - words_.left()) + " for <main>");
  }

  void read_limit() {
    selection_.offset = read_row_count("OFFSET");
    selection_.limit = read_row_count("LIMIT");
  }

  uint64_t read_row_count(Bytes name) {
    const uint64_t count = words_.integer(0, INT64_MAX);
    if (count > kRowsMax)
      words_.fail(std::string(name) + " exceeds maximum of " + std::to_string(kRowsMax));
    return count;
  }

  void read_return() {
    WordReader items(words_.list(kReturnedMax - selection_.loads.size()));
    if (items.left() == 0) request_.with_content = false;
    while (items.left() > 0) {
      const Bytes source = items.word(), name = items.accept("AS") ? items.word() : source;
      selection_.loads.push_back({std::string(source), std::string(name)});
    }
    if (!items.ok()) words_.fail("RETURN path AS name - must be accompanied with NAME");
  }

  void read_sort() {
    if (selection_.order == Selection::Order::kField)
      return words_.fail("Multiple SORTBY steps are not allowed");
    selection_.order = Selection::Order::kField;
    Bytes name = words_.word();
    if (name.starts_with('@') && definition_.find(name) == nullptr) name.remove_prefix(1);
    selection_.sort_by = name;
    selection_.descending = !words_.accept("ASC") && words_.accept("DESC");
  }

  void read_filter() {
    const FieldNumber field = read_filtered_field(FieldType::kNumeric, "numeric");
    const Bytes min = words_.word(), max = words_.word();
    Result<NumberRange> numbers = parse_number_range(min, max);
    if (!numbers) return words_.fail(numbers.error());
    selection_.filters.push_back({.field = field, .numbers = *numbers});
  }

  void read_geo_filter() {
    const FieldNumber field = read_filtered_field(FieldType::kGeo, "geo");
    const Bytes longitude = words_.word(), latitude = words_.word();
    const Bytes radius = words_.word(), unit = words_.word();
    Result<GeoCircle> circle = parse_geo_circle(longitude, latitude, radius, unit);
    if (!circle) return words_.fail(circle.error());
    selection_.filters.push_back({.field = field, .circle = *circle});
  }

  FieldNumber read_filtered_field(FieldType type, const char* type_name) {
    if (selection_.filters.size() == kFiltersMax)
      words_.fail("ERR a query has at most " + std::to_string(kFiltersMax) + " filters");
    const Bytes name = words_.word();
    const Field* const field = definition_.find(name);
    if (field != nullptr && field->type == type) return field->number;
    words_.fail("Field '" + shown(name) + "' is not a " + type_name + " field");
    return 0;
  }

  void read_format() {
    if (!words_.accept("STRING")) words_.fail(not_supported("FORMAT " + shown(words_.word())));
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
    std::vector<Load>& loads = selection_.loads;
    const auto sorted = std::ranges::find(loads, selection_.sort_by, &Load::name);
    if (sorted != loads.end()) std::rotate(loads.begin(), sorted, sorted + 1);
  }

  const std::span<const Bytes> all_words_;
  WordReader words_;
  const Definition& definition_;
  SearchRequest request_;
  Selection& selection_ = request_.selection;
};

}  // namespace

Result<SearchRequest> parse_search(std::span<const Bytes> words, const Definition& definition,
                                   const QueryOptions& defaults) {
  return SearchParser(words, definition).parse(defaults);
}

}  // namespace cobnut::search
