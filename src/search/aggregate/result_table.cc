#include "search/aggregate/result_table.h"

#include <algorithm>

#include "search/aggregate/frame.h"
#include "search/run/search.h"

namespace cobnut::search {
namespace aggregation {
namespace {

void write_value(Reply& reply, Value value, Budget& budget) {
  constexpr size_t kValueSteps = 4;
  budget.step(kValueSteps + value.cost());
  if (value.is_nothing()) return reply.null();
  if (value.is_string()) return reply.bulk(value.string());
  if (value.is_number()) return reply.bulk(NumberText(value).bytes());
  reply.array(value.list().size());
  for (const Value element : value.list()) write_value(reply, element, budget);
}

size_t properties_in(const FrameColumn& column, size_t row) {
  if (column.role == FrameColumn::Role::kPairs) return column.values[row].list().size() / 2;
  return column.role == FrameColumn::Role::kShown && !column.values[row].is_missing() ? 1 : 0;
}

}  // namespace
}  // namespace aggregation

KeyNames::KeyNames(std::span<const Value> names, Budget& budget) {
  size_t text_bytes = 0;
  for (size_t i = 0; i < names.size() && budget.step(); ++i) text_bytes += names[i].string().size();
  if (!budget.take(text_bytes + names.size() * sizeof(uint32_t))) return;
  text_.reserve(text_bytes);
  ends_.reserve(names.size());
  for (size_t i = 0; i < names.size() && budget.step(names[i].cost()); ++i)
    ends_.push_back(static_cast<uint32_t>(text_.append(names[i].string()).size()));
}

Bytes KeyNames::operator[](size_t row) const {
  return Bytes(text_).substr(0, ends_[row]).substr(row == 0 ? 0 : ends_[row - 1]);
}

ResultTable::ResultTable() : ResultTable({}, {}) {}
ResultTable::ResultTable(aggregation::Frame frame, KeyNames names)
    : frame_(std::make_shared<const aggregation::Frame>(std::move(frame))),
      names_(std::make_shared<const KeyNames>(std::move(names))) {}

void ResultTable::drop_values() {
  frame_ = ResultTable({{}, {}, frame_->size, frame_->total}, {}).frame_;
}
void ResultTable::drop_names() { names_ = std::make_shared<const KeyNames>(); }

size_t ResultTable::size() const { return frame_->size; }

size_t ResultTable::bytes() const {
  size_t bytes = sizeof(*frame_) + frame_->pool.bytes();
  for (const auto& column : frame_->columns)
    bytes += sizeof(column) + column.name.size() + column.bytes();
  return bytes;
}

void write_properties(Reply& reply, const ResultTable& table, size_t row, Budget& budget) {
  const auto& columns = table.frame().columns;
  budget.step(1 + columns.size());
  size_t count = 0;
  for (const auto& column : columns) count += aggregation::properties_in(column, row);
  reply.map(count);
  for (const auto& column : columns) {
    if (column.role == aggregation::FrameColumn::Role::kPairs) {
      for (const Value value : column.values[row].list())
        aggregation::write_value(reply, value, budget);
    } else if (aggregation::properties_in(column, row) > 0) {
      aggregation::write_value(reply, Value(column.name), budget);
      aggregation::write_value(reply, column.values[row], budget);
    }
  }
}

void write_table(Reply& reply, const ResultTable& table, Budget& budget) {
  write_table(reply, table, 0, table.size(), budget);
}

void write_table(Reply& reply, const ResultTable& table, size_t first, size_t count,
                 Budget& budget) {
  count = std::min(count, beyond(table.size(), first));
  const uint64_t total = first > 0 && count == 0 ? 0 : table.frame().total;
  begin_results(reply, total, count, 1);
  for (size_t row = first; row < first + count; ++row) {
    if (reply.resp() == 2) {
      write_properties(reply, table, row, budget);
      continue;
    }
    reply.map(2);
    reply.simple("extra_attributes");
    write_properties(reply, table, row, budget);
    reply.simple("values");
    reply.array(0);
  }
  end_results(reply, total);
}

}  // namespace cobnut::search
