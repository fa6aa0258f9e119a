#include "search/columns/column_text.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::search {
namespace {

constexpr Bytes kSqlDigits = "0123456789";
constexpr double kSecondsOfDay = 86'400;

// Takes pieces off the front of a text. After a failure, its numbers mean nothing.
struct CellReader {
  Bytes rest;
  bool ok = true;

  bool is_done() const { return ok && rest.empty(); }
  bool sees_digit() const { return !rest.empty() && kSqlDigits.find(rest[0]) != Bytes::npos; }
  bool accept(Bytes word) {
    if (!rest.starts_with(word)) return false;
    rest.remove_prefix(word.size());
    return true;
  }
  void expect(Bytes word) { ok = accept(word) && ok; }
  int sign() { return accept("-") ? -1 : accept("+") ? 1 : 0; }  // 0: there is none

  Bytes take(Bytes characters) {
    const Bytes run = rest.substr(0, rest.find_first_not_of(characters));
    rest.remove_prefix(run.size());
    return run;
  }
  // Twelve digits hold the hours of the longest interval, and overflow no later product.
  int64_t integer() {
    const Bytes digits = take(kSqlDigits);
    int64_t number = 0;
    ok = ok && !digits.empty() && digits.size() <= 12;
    if (ok) std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return number;
  }
  double fraction() {
    if (!accept(".")) return 0;
    const Bytes digits = take(kSqlDigits).substr(0, 20);
    ok = ok && !digits.empty();
    return parse_double("0." + std::string(digits)).value_or(0);
  }
};

// Whole seconds and their fraction are added only once, so the sum is rounded as SQL's is.
struct Seconds {
  double whole = 0, fraction = 0;

  void add(int sign, Seconds other) {
    whole += sign * other.whole;
    fraction += sign * other.fraction;
  }
  double sum() const { return whole + fraction; }
};

// Reads ":59:00.5", whose seconds are optional.
Seconds read_after_hours(CellReader& in, int64_t hours) {
  in.expect(":");
  int64_t seconds = hours * 3600 + in.integer() * 60;
  if (in.accept(":")) seconds += in.integer();
  return {static_cast<double>(seconds), in.fraction()};
}

// Reads "Z", "+05", "+0530" or "+05:30:15", and returns the seconds that the zone is ahead of UTC.
double read_zone(CellReader& in) {
  const int sign = in.accept("Z") ? 0 : in.sign();
  if (sign == 0) return 0;
  const int64_t hours = in.integer();
  if (in.rest.starts_with(':')) return sign * read_after_hours(in, hours).whole;
  const int64_t seconds = hours < 100 ? hours * 3600 : hours / 100 * 3600 + hours % 100 * 60;
  return sign * static_cast<double>(seconds);
}

// The Gregorian calendar, with years that begin in March.
int64_t days_since_1970(int64_t year, int64_t month, int64_t day) {
  year -= month <= 2;
  const int64_t era = (year >= 0 ? year : year - 399) / 400, year_of_era = year - era * 400;
  const int64_t day_of_year = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1;
  return era * 146'097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year -
         719'468;
}

struct IntervalSum {
  double months = 0;
  Seconds seconds;

  // False: the unit is unknown.
  bool add(Bytes unit, int sign, Seconds amount) {
    if (unit.ends_with('s')) unit.remove_suffix(1);
    if (unit == "year" || unit == "mon") {
      months += sign * amount.sum() * (unit == "year" ? 12 : 1);
      return true;
    }
    const double size = unit == "day"    ? kSecondsOfDay
                        : unit == "hour" ? 3600
                        : unit == "min"  ? 60
                                         : 1;
    seconds.add(sign, {amount.whole * size, amount.fraction * size});
    return size > 1 || unit == "sec";
  }
  double sum() const {
    const double days = std::trunc(months / 12) * 365.25 + std::fmod(months, 12) * 30;
    return (days * kSecondsOfDay + seconds.whole) + seconds.fraction;
  }
};

// Reads "1Y-2M3DT4H5M6.5S".
std::optional<double> parse_iso_interval(CellReader in) {
  IntervalSum sum;
  bool is_time = false;
  do {
    is_time |= in.accept("T");
    const int sign = in.accept("-") ? -1 : 1;
    const Seconds amount{static_cast<double>(in.integer()), in.fraction()};
    const Bytes unit = in.accept("Y")   ? "year"
                       : in.accept("M") ? (is_time ? "min" : "mon")
                       : in.accept("D") ? "day"
                       : in.accept("H") ? "hour"
                       : in.accept("S") ? "sec"
                                        : "";
    if (!in.ok || !sum.add(unit, sign, amount)) return std::nullopt;
  } while (!in.rest.empty());
  return sum.sum();
}

// Reads "04:05:06" with an optional zone, "1-2" for years and months, or a number with its unit.
// A number without a unit counts days.
void read_interval_part(CellReader& in, int sign, IntervalSum& sum) {
  const int64_t number = in.integer();
  if (in.rest.starts_with(':')) {
    sum.seconds.add(sign, read_after_hours(in, number));
    sum.seconds.whole -= read_zone(in);
  } else if (in.accept("-")) {
    sum.months += sign * static_cast<double>(12 * number + in.integer());
  } else {
    const Seconds amount{static_cast<double>(number), in.fraction()};
    CellReader ahead = in;
    const Bytes unit = ahead.accept(" ") ? ahead.take("abcdefghijklmnopqrstuvwxyz") : "";
    const bool has_unit = !unit.empty() && unit != "ago";
    if (has_unit) in = ahead;
    in.ok = sum.add(has_unit ? unit : "day", sign, amount) && in.ok;
  }
}

// Reads one element, which may be in quotes. Nothing: it is NULL.
std::optional<std::string> read_array_element(CellReader& in) {
  std::string element;
  if (!in.accept("\"")) {
    element = in.rest.substr(0, in.rest.find_first_of(",{}\""));
    in.rest.remove_prefix(element.size());
    element.erase(element.find_last_not_of(' ') + 1);
    in.ok = in.ok && !element.empty();
    return equal_ignore_case(element, "NULL") ? std::nullopt : std::optional(std::move(element));
  }
  while (!in.rest.empty() && !in.rest.starts_with('"')) {
    if (in.rest.size() > 1) in.accept("\\");
    element += in.rest[0];
    in.rest.remove_prefix(1);
  }
  in.expect("\"");
  return element;
}

std::optional<double> number_of_kind(ColumnType::Kind kind, uint32_t decimals, Bytes text) {
  if (kind == ColumnType::kMoney) return parse_sql_money(text, decimals);
  if (kind == ColumnType::kInterval) return parse_sql_interval(text);
  if (kind == ColumnType::kTimestamp)
    return text.starts_with("0000-00-00") ? NAN : parse_sql_timestamp(text);
  if (kind != ColumnType::kBoolean) return std::nullopt;
  const std::optional<bool> truth = parse_sql_boolean(text);
  return truth ? std::optional<double>(*truth) : std::nullopt;
}

}  // namespace

std::optional<double> parse_sql_timestamp(Bytes text) {
  const bool is_bc = text.ends_with(" BC");
  CellReader in{text.substr(0, text.size() - (is_bc ? 3 : 0))};
  const int64_t year = in.integer();
  in.expect("-");
  const int64_t month = in.integer();
  in.expect("-");
  const int64_t day = in.integer();
  if (month < 1 || month > 12 || day < 1 || day > 31) return std::nullopt;
  Seconds time{static_cast<double>(days_since_1970(is_bc ? 1 - year : year, month, day)) *
               kSecondsOfDay};
  if (in.accept(" ") || in.accept("T")) {
    time.add(1, read_after_hours(in, in.integer()));
    in.accept(" ");
    time.whole -= read_zone(in);
  }
  return in.is_done() ? std::optional(time.sum()) : std::nullopt;
}

// The style sql_standard has no words. Its leading minus holds for the parts without a sign.
std::optional<double> parse_sql_interval(Bytes text) {
  CellReader in{text};
  if (in.accept("P")) return parse_iso_interval(in);
  const bool has_words = text.find_first_of("yd") != Bytes::npos || text.find("mon") != Bytes::npos;
  const int usual_sign = text.starts_with('-') && !has_words ? -1 : 1;
  in.accept("@ ");
  IntervalSum sum;
  do {
    const int sign = in.sign();
    read_interval_part(in, sign == 0 ? usual_sign : sign, sum);
  } while (in.ok && in.rest != " ago" && in.accept(" "));
  const int direction = in.accept(" ago") ? -1 : 1;
  return in.is_done() ? std::optional(direction * sum.sum()) : std::nullopt;
}

// A locale may group digits by a point or a comma. But PostgreSQL prints all decimals, so the last
// of these marks is the decimal one, unless more digits follow it than the currency has.
std::optional<double> parse_sql_money(Bytes text, uint32_t decimals) {
  const size_t last = text.find_last_of(kSqlDigits);
  if (last == Bytes::npos) return std::nullopt;
  const size_t first = text.find_first_of(kSqlDigits);
  const size_t mark = text.find_last_not_of(kSqlDigits, last);
  const bool has_decimals = mark != Bytes::npos && mark > first && last - mark <= decimals;
  std::string number = text.find_first_of("-(") != Bytes::npos ? "-" : "";
  for (size_t i = first; i <= last; i++) {
    if (has_decimals && i == mark) number += '.';
    if (kSqlDigits.find(text[i]) != Bytes::npos) number += text[i];
  }
  return parse_double(number);
}

// MySQL's BIT(1) is one byte.
std::optional<bool> parse_sql_boolean(Bytes text) {
  if (text == "t" || text == "\1" || equal_ignore_case(text, "true")) return true;
  if (text == "f" || text == Bytes("\0", 1) || equal_ignore_case(text, "false")) return false;
  const std::optional<int64_t> number = parse_int(text);
  return number ? std::optional(*number != 0) : std::nullopt;
}

// MySQL sends four bytes of SRID, the byte order and the type of WKB, and two doubles.
std::optional<SqlPoint> parse_sql_point(Bytes text) {
  if (text.size() == 25 && text.substr(4, 5) == Bytes("\1\1\0\0\0", 5))
    return SqlPoint{load_as<double>(text.data() + 9), load_as<double>(text.data() + 17)};
  const size_t comma = text.find(',');
  if (!text.starts_with('(') || !text.ends_with(')') || comma == Bytes::npos) return std::nullopt;
  const auto coordinate = [](Bytes part) {
    if (part.starts_with(' ')) part.remove_prefix(1);
    return part == "NaN" ? NAN : parse_double(part);
  };
  const std::optional<double> x = coordinate(text.substr(1, comma - 1));
  const std::optional<double> y = coordinate(text.substr(comma + 1, text.size() - comma - 2));
  return x && y ? std::optional(SqlPoint{*x, *y}) : std::nullopt;
}

// Bounds other than the usual ones come first, as in "[0:1]={a,b}".
std::optional<std::vector<std::string>> parse_sql_array(Bytes text) {
  CellReader in{text};
  if (!in.take("[]:-0123456789").empty()) in.expect("=");
  if (!in.rest.starts_with('{')) return std::nullopt;
  std::vector<std::string> elements;
  size_t depth = 0;
  do {
    const bool has_opened = in.rest.starts_with('{');
    for (in.take(" "); in.accept("{"); in.take(" ")) depth++;
    if (!has_opened || !in.rest.starts_with('}')) {
      if (std::optional<std::string> element = read_array_element(in))
        elements.push_back(std::move(*element));
    }
    for (in.take(" "); depth > 0 && in.accept("}"); in.take(" ")) depth--;
  } while (in.ok && depth > 0 && in.accept(","));
  return in.is_done() && depth == 0 ? std::optional(std::move(elements)) : std::nullopt;
}

// SQLite may keep a time as a number. And after ALTER COLUMN TYPE, keys have values of the former
// type until they are loaded again, so the other types are tried too.
std::optional<double> number_of_cell(const ColumnType& type, Bytes text) {
  using enum ColumnType::Kind;
  if (const std::optional<double> number = parse_double(text)) return number;
  if (type.kind < kNumber || type.kind > kMoney) return std::nullopt;
  if (text == "NaN") return NAN;
  for (const ColumnType::Kind kind : {type.kind, kTimestamp, kInterval, kBoolean}) {
    if (const std::optional<double> number = number_of_kind(kind, type.size, text)) return number;
  }
  return text.find('$') != Bytes::npos ? parse_sql_money(text, 2) : std::nullopt;
}

std::optional<double> number_of_column(const ColumnType& type, Bytes text) {
  const auto elements = type.is_array ? parse_sql_array(text) : std::nullopt;
  if (!elements) return number_of_cell(type, text);
  for (const std::string& element : *elements) {
    const std::optional<double> number = number_of_cell(type, element);
    if (!number || !std::isnan(*number)) return number;
  }
  return NAN;
}

}  // namespace cobnut::search
