#ifdef COBNUT_HAS_POSTGRES

#include "store_program/sql/postgres_types.h"

namespace cobnut::store_program {
namespace {

constexpr int kLengthHeaderBytes = 4;  // which the modifier of char and varchar includes

Column column_without_form(const PGresult* result, int index) {
  const std::string name = PQfname(result, index);
  const int modifier = PQfmod(result, index);
  const Oid type = PQftype(result, index);
  switch (type) {
    case kSmallintOid:
      return {name, Column::kInteger, INT16_MAX};
    case kIntegerOid:
      return {name, Column::kInteger, INT32_MAX};
    case kBigintOid:
      return {name, Column::kInteger};
    case kTextOid:
    case kCharOid:
    case kVarcharOid:
      return {name, Column::kText, modifier < 0 ? INT64_MAX : modifier - kLengthHeaderBytes,
              type == kCharOid};
    case kByteaOid:
      return {name, Column::kBytes};
    case kUuidOid:
      return {name, Column::kUuid};
    case kTimestampOid:
    case kTimestamptzOid:
      return {name, Column::kTimestamp};
    default:
      return {name, Column::kOther};
  }
}

// The modifier of a time is its scale. That of numeric has the scale in 11 bits, with a sign.
KeyForm key_form_of_type(Oid type, int modifier) {
  constexpr Oid kDateOid = 1082, kTimeOid = 1083, kNumericOid = 1700;
  const size_t of_time = modifier < 0 ? 6 : modifier;
  if (type == kDateOid) return {KeyForm::kDate};
  if (type == kTimeOid) return {KeyForm::kTime, of_time};
  if (type == kTimestampOid) return {KeyForm::kDateTime, of_time};
  if (type == kTimestamptzOid) return {KeyForm::kZonedDateTime, of_time};
  if (type != kNumericOid) return {};
  if (modifier < 0) return {KeyForm::kDecimal};
  const size_t scale = (modifier - kLengthHeaderBytes) & 0x7ff;
  return scale < 0x400 ? KeyForm{KeyForm::kDecimal, scale} : KeyForm{};
}

}  // namespace

Column column_of_result(const PGresult* result, int index) {
  Column column = column_without_form(result, index);
  column.form = key_form_of_type(PQftype(result, index), PQfmod(result, index));
  return column;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
