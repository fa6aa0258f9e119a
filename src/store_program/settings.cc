#include "store_program/settings.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/arena.h"
#include "base/numbers.h"
#include "base/text.h"
#include "resp/parser.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kPasswordBytesMax = 16 * 1024;  // leaves room for a long token
constexpr size_t kSettingsBytesMax = 1 << 20;
constexpr int kTimeoutMsMax = 3'600'000;

Status set_table(Settings& settings, Bytes text) {
  const auto names = split_names(text, '.');
  if (!names || names->size() > 2 || std::ranges::count(*names, "") > 0) {
    return Error{"table must be NAME or SCHEMA.NAME; a name with a dot needs double quotes"};
  }
  settings.table = *names;
  return Ok{};
}

// What the text means depends on `load`.
Status read_columns(Settings& settings) {
  const std::string& text = settings.columns_text;
  if (text.empty()) return Ok{};
  Result<ColumnNames> names =
      settings.loads ? parse_loaded_columns(text) : parse_column_names(text);
  RETURN_IF_ERROR(names);
  settings.columns = std::move(*names);
  return Ok{};
}

Status set_headers(Settings& settings, Bytes text) {
  std::optional<std::vector<HeaderLine>> headers = parse_header_lines(text);
  if (!headers) return Error{"headers must be " + std::string(kHeaderLinesAllowed)};
  settings.headers = std::move(*headers);
  return Ok{};
}

Status set_sql_time_zone(Settings& settings, Bytes text) {
  if (text != "utc" && text != "database") return Error{"sql-time-zone must be utc or database"};
  settings.own_sql_has_utc = text == "utc";
  return Ok{};
}

Status set_load(Settings& settings, Bytes text) {
  settings.loads = text != "none";
  if (!settings.loads && settings.kind == DriverKind::kMysql)
    return Error{"load = none requires follow = yes, which mysql has only for a mirror"};
  settings.load_sql = settings.loads ? text : Bytes();
  return Ok{};
}

template <std::string Settings::*kField>
Status set_text(Settings& settings, Bytes text) {
  settings.*kField = text;
  return Ok{};
}

struct Setting {
  Bytes name;
  Bytes kinds;  // the kinds of store that have this setting
  Status (*set)(Settings&, Bytes);
  bool Settings::*flag = nullptr;  // A setting of yes or no has this in place of `set`.
};

constexpr Setting kSettings[] = {
    {"address", "postgres sqlite mysql http", set_text<&Settings::address>},
    {"password-file", "postgres mysql http", set_text<&Settings::password_file>},
    {"ca-file", "mysql http", set_text<&Settings::ca_file>},
    {"headers", "http", set_headers},
    {"table", "postgres sqlite mysql", set_table},
    {"columns", "postgres sqlite mysql", set_text<&Settings::columns_text>},
    {"load", "postgres sqlite mysql", set_load},
    {"save", "postgres sqlite mysql", set_text<&Settings::save_sql>},
    {"delete", "postgres sqlite mysql", set_text<&Settings::delete_sql>},
    {"sql-time-zone", "mysql", set_sql_time_zone},
    {"follow", "postgres sqlite mysql", nullptr, &Settings::follows},
    {"follow-tables", "postgres", set_text<&Settings::follow_tables>},
    {"mirror", "postgres sqlite mysql", nullptr, &Settings::mirrors},
    {"key-prefix", "postgres sqlite mysql http", set_text<&Settings::key_prefix>},
    {"timeout-ms", "postgres sqlite mysql http", set_timeout},
    {"read-only", "postgres sqlite mysql http", nullptr, &Settings::is_read_only},
};

Result<Settings> if_complete(const Settings& settings) {
  if (settings.address.empty()) return Error{"the setting address is missing"};
  if (settings.kind == DriverKind::kHttp && !settings.ca_file.empty() &&
      !settings.address.starts_with("https://")) {
    return Error{"ca-file requires an address that begins with https://"};
  }
  if (has_authorization(settings.headers) && !settings.password_file.empty()) {
    return Error{"password-file sets the header Authorization, so headers must not have it"};
  }
  if (settings.kind == DriverKind::kHttp) return settings;
  if (!settings.follows && !settings.loads) return Error{"load = none requires follow = yes"};
  if (!settings.follows && !settings.follow_tables.empty())
    return Error{"follow-tables requires follow = yes"};
  if (settings.kind == DriverKind::kMysql && settings.follows && !settings.mirrors)
    return Error{"mysql has no setting follow, except with mirror = yes"};
  if (settings.mirrors && settings.table.empty()) return Error{"mirror requires a table"};
  if (!settings.loads) return settings;
  if (settings.columns.key.empty() && settings.table.empty())
    return Error{"without a table, columns must name the key"};
  const int own_writes = !settings.save_sql.empty() + !settings.delete_sql.empty();
  if (settings.is_read_only && own_writes > 0) {
    return Error{"save and delete require read-only = no"};
  }
  if (settings.table.empty() &&
      (settings.load_sql.empty() || (!settings.is_read_only && own_writes < 2))) {
    return Error{"the setting table is missing; without it, load, save and delete are required"};
  }
  return settings;
}

}  // namespace

Result<Settings> parse_settings(Bytes kind, std::span<const std::string> argv) {
  constexpr Bytes kKindNames[] = {"postgres", "sqlite", "mysql", "http"};  // by DriverKind
  const Bytes* const known = std::ranges::find(kKindNames, kind);
  if (known == std::end(kKindNames))
    return Error{"the first argument must be postgres, mysql, sqlite or http"};
  Settings settings{.kind = static_cast<DriverKind>(known - kKindNames)};
  if (argv.size() % 2 != 0) return Error{"the last setting has no value"};
  for (size_t i = 0; i < argv.size(); i += 2) {
    const std::string &name = argv[i], &value = argv[i + 1];
    const Setting* setting = std::ranges::find(kSettings, name, &Setting::name);
    if (setting == std::end(kSettings)) return Error{"there is no setting " + printable(name, 40)};
    if (value.empty()) continue;
    if (setting->kinds.find(kind) == Bytes::npos) {
      return Error{std::string(kind) + " has no setting " + name};
    }
    if (value.find('\0') != Bytes::npos) return Error{name + " contains a zero byte"};
    if (setting->flag == nullptr) {
      RETURN_IF_ERROR(setting->set(settings, value));
    } else {
      if (value != "yes" && value != "no") return Error{name + " must be yes or no"};
      settings.*setting->flag = value == "yes";
    }
  }
  RETURN_IF_ERROR(read_columns(settings));
  return if_complete(settings);
}

bool read_arguments(int descriptor, std::string& input, std::vector<std::string>& argv) {
  using Outcome = RequestParser::Outcome;
  RequestParser parser;
  Arena arena;
  while (input.empty() || input[0] == '*') {
    arena.reset();
    const Outcome outcome =
        input.empty() ? Outcome::kIncomplete : parser.next(input, {.args_max = 100}, arena);
    if (outcome == Outcome::kRequest) {
      argv.insert(argv.end(), parser.argv().begin(), parser.argv().end());
      input.erase(0, parser.consumed());
      return true;
    }
    if (outcome == Outcome::kError || input.size() >= kSettingsBytesMax) break;
    char buffer[4096];
    const ssize_t size = read(descriptor, buffer, sizeof(buffer));
    if (size <= 0) break;
    input.append(buffer, size);
  }
  return false;
}

Status set_timeout(Settings& settings, Bytes text) {
  const int64_t ms = parse_int(text).value_or(0);
  if (ms < 1 || ms > kTimeoutMsMax) return Error{"timeout-ms must be between 1 and 3600000"};
  settings.timeout_ms = static_cast<int>(ms);
  return Ok{};
}

Result<std::string> read_password(const Settings& settings) {
  if (settings.password_file.empty()) return std::string();
  const std::string what = "the password file " + settings.password_file;
  FILE* file = fopen(settings.password_file.c_str(), "re");
  if (file == nullptr) return Error{"cannot open " + what + ": " + strerror(errno)};
  std::string text(kPasswordBytesMax + 1, '\0');
  text.resize(fread(text.data(), 1, text.size(), file));
  fclose(file);
  const bool is_too_long = text.size() > kPasswordBytesMax;
  while (text.ends_with('\n') || text.ends_with('\r')) text.pop_back();
  if (is_too_long || text.empty() || text.find_first_of(Bytes("\r\n\0", 3)) != Bytes::npos) {
    return Error{what + " must have one line of at most 16 KiB"};
  }
  return text;
}

}  // namespace cobnut::store_program
