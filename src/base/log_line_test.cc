#include "base/log_line.h"

#include <doctest/doctest.h>

#include <string>

namespace cobnut::log {
namespace {

// 2024-02-29 23:30:05.007 in UTC, which is March in India.
constexpr Entry kLeapDay{1709249405007, 19800, 42, false, Level::kVerbose, "net", R"(a "b" \)"};

std::string formatted(const Entry& entry, Format format, TimeFormat time = TimeFormat::kLegacy) {
  return std::string(format_line(entry, format, time).view());
}

TEST_CASE("log lines in each format") {
  CHECK(formatted(kLeapDay, Format::kLegacy) ==
        "2024-03-01 05:00:05.007 verbose net: a \"b\" \\\n");
  CHECK(formatted(kLeapDay, Format::kLogfmt) ==
        R"(pid=42 role=primary timestamp="01 Mar 2024 05:00:05.007" level=info )"
        R"(message="net: a 'b' \\")"
        "\n");
  CHECK(formatted(kLeapDay, Format::kJson, TimeFormat::kMilliseconds) ==
        R"({"pid":42,"role":"primary","timestamp":"1709249405007","level":"info",)"
        R"("message":"net: a \"b\" \\"})"
        "\n");
}

TEST_CASE("log times in ISO 8601 have the zone's offset") {
  Entry entry = kLeapDay;
  CHECK(formatted(entry, Format::kLegacy, TimeFormat::kIso8601)
            .starts_with("2024-03-01T05:00:05.007+05:30 "));
  entry.utc_offset_seconds = -1800;
  CHECK(formatted(entry, Format::kLegacy, TimeFormat::kIso8601)
            .starts_with("2024-02-29T23:00:05.007-00:30 "));
}

TEST_CASE("a log line stays whole, whatever its message holds") {
  Entry entry = kLeapDay;
  entry.message = "\n\xff\xc3\xa9\xc3";
  CHECK(formatted(entry, Format::kJson).ends_with("net: ??\xc3\xa9?\"}\n"));
  const std::string quotes(3 * kMessageBytesMax, '"');
  entry.message = quotes;
  CHECK(formatted(entry, Format::kJson).ends_with("\\\"\"}\n"));
}

}  // namespace
}  // namespace cobnut::log
