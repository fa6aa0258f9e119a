#include "search/aggregate/partial_result.h"

#include <bit>
#include <cmath>

namespace cobnut::search::aggregation {
namespace {

static_assert(std::endian::native == std::endian::little);

template <typename T>
void append_raw(std::string& batch, T scalar) {
  batch.append(reinterpret_cast<const char*>(&scalar), sizeof scalar);
}

void append_to_batch(std::string& batch, Value value, Budget& budget) {
  budget.step(2 + value.cost());
  append_raw(batch, value.kind());
  if (value.is_number()) {
    append_raw(batch, value.number());
    append_raw(batch, value.remainder());
    append_raw<uint8_t>(batch, value.is_exact() ? 1 : 0);
  } else if (value.is_string()) {
    append_raw<uint32_t>(batch, value.string().size());
    batch.append(value.string());
  } else if (value.is_list()) {
    append_raw<uint32_t>(batch, value.list().size());
    for (const Value element : value.list()) append_to_batch(batch, element, budget);
  }
}

class BatchReader {
 public:
  BatchReader(Bytes batch, Frame& frame, Budget& budget)
      : left_(batch), frame_(frame), budget_(budget) {}

  void read_rows() {
    for (; !left_.empty() && require(raw<uint16_t>() == frame_.columns.size()); frame_.size++) {
      for (FrameColumn& column : frame_.columns) {
        const auto kind = raw<Value::Kind>();
        const Value value = kind == Value::Kind::kList ? list() : scalar(kind);
        if (column.role == FrameColumn::Role::kKey) require(value.is_string());
        if (column.role == FrameColumn::Role::kPairs)
          require(value.is_list() && value.list().size() % 2 == 0);
        column.append(value, budget_);
      }
    }
  }

 private:
  bool require(bool holds) {
    if (!holds) budget_.fail("ERR a master's part of the aggregation is malformed");
    return budget_.step();
  }
  Bytes bytes(size_t size) {
    if (!require(size <= left_.size())) return "";
    return std::exchange(left_, left_.substr(size)).substr(0, size);
  }
  template <typename T>
  T raw() {
    T scalar{};
    bytes(sizeof scalar).copy(reinterpret_cast<char*>(&scalar), sizeof scalar);
    return scalar;
  }

  Value scalar(Value::Kind kind) {
    require(kind < Value::Kind::kList);
    if (kind == Value::Kind::kString) return Value(bytes(raw<uint32_t>()));
    if (kind != Value::Kind::kNumber) return kind == Value::Kind::kNull ? Value::null() : Value();
    const auto number = raw<double>();
    const auto remainder = raw<int16_t>();
    require(remainder == 0 || std::fabs(number) <= 0x1p64);
    return raw<uint8_t>() != 0 ? Value::exact(number, remainder) : Value(number);
  }
  Value list() {
    const size_t size = raw<uint32_t>();
    if (!require(size <= left_.size())) return {};
    const std::span<Value> elements = frame_.pool.make_list(size, budget_);
    for (size_t i = 0; i < elements.size() && budget_.ok(); ++i)
      elements[i] = scalar(raw<Value::Kind>());
    return Value(elements);
  }

  Bytes left_;
  Frame& frame_;
  Budget& budget_;
};

}  // namespace

PartialResult write_part(Frame frame, Budget& budget) {
  constexpr size_t kBatchBytes = 64 << 10;
  PartialResult part{frame.total};
  std::string batch;
  for (size_t row = 0; row < frame.size && budget.step(); ++row) {
    append_raw<uint16_t>(batch, frame.columns.size());
    for (const FrameColumn& column : frame.columns)
      append_to_batch(batch, column.values[row], budget);
    if (batch.size() < kBatchBytes && row + 1 < frame.size) continue;
    part.batches.push_back(batch);  // the copy has no spare room
    batch.clear();
  }
  frame.clear(budget);
  return part;
}

void read_batch(Bytes batch, Frame& frame, Budget& budget) {
  BatchReader(batch, frame, budget).read_rows();
}

}  // namespace cobnut::search::aggregation
