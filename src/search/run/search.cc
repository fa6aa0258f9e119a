#include "search/run/search.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/format.h"
#include "resp/reply.h"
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
    else if (!accept_query_option(args_, selection_, request_.timeout_ms))
      refuse_option();
  }

  void refuse_option() {
    if (const std::optional<size_t> known = find_name(kUnsupportedOptions, args_.peek()))
      return args_.fail(not_supported(kUnsupportedOptions[*known]));
    args_.fail(formatted("Unknown argument `{}` at position {} for <main>", shown(args_.peek()),
                         all_args_.size() - args_.left()));
  }

  void read_limit() {
    selection_.offset = read_row_count("OFFSET");
    selection_.limit = read_row_count("LIMIT");
  }

  uint64_t read_row_count(Bytes name) {
    const uint64_t count = args_.integer(0, INT64_MAX);
    if (count > kRowsMax) args_.fail(formatted("{} exceeds maximum of {}", name, kRowsMax));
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
      args_.fail(formatted("ERR a query has at most {} filters", kFiltersMax));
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

// ---- the reply

constexpr size_t kStepsPerReplyRow = 5, kReplyBytesPerStep = 64;

void write_sort_key(Reply& reply, const SearchRequest& request, const RowValue& value) {
  if (value.kind == RowValue::Kind::kNull) return reply.null();
  const bool is_number = value.kind == RowValue::Kind::kNumber && !request.has_raw_sort_keys;
  reply.bulk((is_number ? '#' : '$') + value.text);
}

void write_values(Reply& reply, const ResultRow& row) {
  reply.map(row.values.size());
  for (const auto& [name, value] : row.values) {
    reply.bulk(name);
    if (value.kind == RowValue::Kind::kNull)
      reply.null();
    else
      reply.bulk(value.text);
  }
}

size_t parts_per_row(const SearchRequest& request) {
  return size_t{1} + request.selection.with_scores + request.with_sort_keys + request.with_content;
}

// RESP3 has the parts of a row in a map. RESP2 has them bare.
void write_row(Reply& reply, const SearchRequest& request, const ResultRow& row) {
  const bool is_map = reply.resp() == 3;
  const auto begin_part = [&](bool is_wanted, Bytes name) {
    if (is_wanted && is_map) reply.simple(name);
    return is_wanted;
  };
  if (is_map) reply.map(parts_per_row(request) + 1);
  if (begin_part(true, "id")) reply.bulk(row.key);
  if (begin_part(request.selection.with_scores, "score")) reply.real(row.score);
  if (begin_part(request.with_sort_keys, "sortkey")) write_sort_key(reply, request, row.sort_value);
  if (begin_part(request.with_content, "extra_attributes")) write_values(reply, row);
  if (begin_part(is_map, "values")) reply.array(0);
}

}  // namespace

Result<SearchRequest> parse_search(std::span<const Bytes> args, const Definition& definition,
                                   const QueryOptions& defaults) {
  return SearchParser(args, definition).parse(defaults);
}

void write_search(Reply& reply, const SearchRequest& request, const ResultRows& rows,
                  Budget& budget) {
  begin_results(reply, rows.total, rows.rows.size(), parts_per_row(request));
  for (const ResultRow& row : rows.rows) {
    write_row(reply, request, row);
    budget.step(kStepsPerReplyRow + row.bytes() / kReplyBytesPerStep);
  }
  end_results(reply, rows.total);
}

void begin_results(Reply& reply, uint64_t total, size_t rows, size_t row_parts) {
  if (reply.resp() == 2) {
    reply.array(1 + rows * row_parts);
    return reply.integer(static_cast<int64_t>(total));
  }
  reply.map(5);
  reply.simple("attributes");
  reply.array(0);
  reply.simple("format");
  reply.simple("STRING");
  reply.simple("results");
  reply.array(rows);
}

void end_results(Reply& reply, uint64_t total) {
  if (reply.resp() == 2) return;
  reply.simple("total_results");
  reply.integer(static_cast<int64_t>(total));
  reply.simple("warning");
  reply.array(0);
}

}  // namespace cobnut::search
