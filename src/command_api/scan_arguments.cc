#include "command_api/scan_arguments.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <string>

#include "base/numbers.h"
#include "command_api/arguments.h"

namespace cobnut {

std::optional<uint64_t> parse_scan_cursor(Bytes text) {
  if (const std::optional<uint64_t> cursor = parse_uint(text)) return cursor;
  if (text.empty() || parse_int(text)) return std::nullopt;
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const unsigned long cursor = std::strtoul(copy.c_str(), &end, 10);
  // As on Redis, nothing is read after a zero byte.
  if (*end != '\0' || errno != 0) return std::nullopt;
  return cursor;
}

uint64_t scan_count(std::span<const Bytes> argv) {
  uint64_t count = ScanArguments().count;
  for (size_t i = 0; i + 1 < argv.size(); i++) {
    if (!equal_ignore_case(argv[i], "count")) continue;
    if (const std::optional<uint64_t> given = parse_uint(argv[i + 1])) count = *given;
  }
  return count;
}

namespace {

bool is_type_name(Bytes name) {
  return std::ranges::any_of(kTypeRows,
                             [&](const TypeRow& row) { return equal_ignore_case(name, row.name); });
}

}  // namespace

bool parse_scan_arguments(Context& cx, std::span<const Bytes> argv, ScanExtra extra,
                          ScanArguments* arguments) {
  for (size_t i = 0; i < argv.size();) {
    const bool more = i + 1 < argv.size();
    if (more && equal_ignore_case(argv[i], "count")) {
      const std::optional<int64_t> count = integer_argument(cx, argv[i + 1]);
      if (!count) return false;
      if (*count < 1) return failed(cx, err::kSyntax);
      arguments->count = static_cast<size_t>(*count);
      i += 2;
    } else if (more && equal_ignore_case(argv[i], "match")) {
      arguments->pattern.text = argv[i + 1];
      i += 2;
    } else if (more && extra == ScanExtra::kType && equal_ignore_case(argv[i], "type")) {
      arguments->type = argv[i + 1];
      if (!is_type_name(*arguments->type)) {
        cx.reply.error_format(err::kTypeName, shown_size(argv[i + 1]), argv[i + 1].data());
        return false;
      }
      i += 2;
    } else if ((extra == ScanExtra::kNoValues && equal_ignore_case(argv[i], "novalues")) ||
               (extra == ScanExtra::kNoScores && equal_ignore_case(argv[i], "noscores"))) {
      arguments->no_values = true;
      i++;
    } else {
      return failed(cx, err::kSyntax);
    }
  }
  return true;
}

void reply_scan_cursor(Context& cx, uint64_t cursor) {
  char digits[kIntTextMax];
  cx.reply.array(2);
  cx.reply.bulk(Bytes(digits, format_uint(cursor, digits)));
}

}  // namespace cobnut
