// Any text as the address of a MySQL server, as a part of one, as SQL with parameters, and as a
// time.
#include <string>

#include "base/assert.h"
#include "base/calendar.h"
#include "store_program/hex.h"
#include "store_program/sql/dialect.h"
#include "store_program/sql/mysql/address.h"
#include "store_program/sql/mysql/calendar.h"
#include "store_program/sql/mysql/placeholders.h"

using namespace cobnut;
using namespace cobnut::store_program;

namespace {

void check_address(const std::string& text) {
  Result<MysqlAddress> address = parse_mysql_address(text);
  if (!address) return;
  ASSERT(!address->user.empty() && !address->database.empty() && !address->hosts.empty());
  ASSERT(address->has_tls || text.ends_with("?tls=no") || !address->socket.empty());
  for (const auto& [name, port] : address->hosts) {
    ASSERT(port > 0 && name.empty() != address->socket.empty());
    ASSERT(name.find_first_of(Bytes(",;/@ \0", 6)) == Bytes::npos);
  }
}

void check_encoded(const std::string& text) {
  std::string encoded;
  for (const char c : text) encoded += "%" + to_hex({&c, 1});
  Result<MysqlAddress> address =
      parse_mysql_address("mysql://" + encoded + ":" + encoded + "@[::1]:7/" + encoded);
  ASSERT(address.ok() == (!text.empty() && text.find('\0') == Bytes::npos));
  if (!address) return;
  ASSERT(address->user == text && address->password == text && address->database == text);
  ASSERT(address->hosts[0].name == "::1" && address->hosts[0].port == 7 && address->has_tls);
}

void check_placeholders(const std::string& text) {
  const Placeholders any = replace_placeholders(text, "?");
  ASSERT(any.numbers.empty() == (any.sql == text));
  const std::string name = SqlDialect::of({.kind = DriverKind::kMysql}).name(text);
  ASSERT(replace_placeholders("$2 = " + name + "+$1", "?").sql == "? = " + name + "+?");
}

void check_time(const std::string& text) {
  const std::optional<int64_t> seconds = calendar_seconds(text);
  ASSERT(!seconds || format_utc(*seconds) == text.substr(0, kWholeSecondsBytes));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr Bytes kSyntax = "a1$@:/,?[]%&'\"`\\-#* \n";
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  std::string syntax = bytes.substr(0, size % 16);
  for (char& c : syntax) c = kSyntax[static_cast<uint8_t>(c) % kSyntax.size()];
  for (const std::string& text : {bytes, syntax}) {
    for (const char* start : {"", "mysql://", "mysql://u@h/", "mysql://u@/d?socket=/"})
      check_address(start + text);
    check_address("mysql://u@" + text + "/d");
    check_encoded(text);
    check_placeholders(text);
    check_time(text);
    check_time(std::string("2030-01-31 12:00:00.5").replace(size % 21, 1, text, 0, size % 4));
  }
  return 0;
}
