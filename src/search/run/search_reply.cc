#include <string>

#include "resp/reply.h"
#include "search/run/search.h"

namespace cobnut::search {
namespace {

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

void write_rows(Reply& reply, const SearchRequest& request, const ResultRows& rows,
                Budget& budget) {
  for (const ResultRow& row : rows.rows) {
    write_row(reply, request, row);
    budget.step(kStepsPerReplyRow + row.bytes() / kReplyBytesPerStep);
  }
}

}  // namespace

void write_search(Reply& reply, const SearchRequest& request, const ResultRows& rows,
                  Budget& budget) {
  if (reply.resp() == 2) {
    reply.array(1 + rows.rows.size() * parts_per_row(request));
    reply.integer(static_cast<int64_t>(rows.total));
    return write_rows(reply, request, rows, budget);
  }
  reply.map(5);
  reply.simple("attributes");
  reply.array(0);
  reply.simple("format");
  reply.simple("STRING");
  reply.simple("results");
  reply.array(rows.rows.size());
  write_rows(reply, request, rows, budget);
  reply.simple("total_results");
  reply.integer(static_cast<int64_t>(rows.total));
  reply.simple("warning");
  reply.array(0);
}

}  // namespace cobnut::search
