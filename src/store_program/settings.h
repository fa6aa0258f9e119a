// The configuration of a store: the flags of cobnut-store, or a RESP array.
// No error of this file repeats a value, because the address or a header may contain a password.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "store_protocol/header_lines.h"
#include "store_protocol/sql_names.h"

namespace cobnut::store_program {

enum class DriverKind : uint8_t { kPostgres, kSqlite, kMysql, kHttp };

// A key of several columns has this between its parts. Only the last part may contain it.
constexpr char kKeySeparator = ':';

// How long one transaction of writes may wait for a locked row, and run one statement.
struct TransactionTimeouts {
  static constexpr int kUsualLockMs = 100;
  int lock_ms = kUsualLockMs;
  int statement_ms = 0;  // 0: only the timeout limits it
};

struct Settings {
  DriverKind kind = DriverKind::kPostgres;
  std::string address;
  std::string password_file;
  std::string ca_file;
  std::vector<HeaderLine> headers;  // each HTTP request has them
  std::vector<std::string> table;   // its name, optionally preceded by its schema; may be empty
  std::string columns_text;
  ColumnNames columns;  // an empty key stands for the primary key
  std::string load_sql;
  std::string save_sql;
  std::string delete_sql;
  std::string follow_tables;
  std::string key_prefix;  // all keys begin with it; only --check uses it
  std::string map_name;    // printable; empty unless the program serves many maps
  int timeout_ms = 10'000;
  TransactionTimeouts timeouts;  // as the client's MULTI says
  bool own_sql_has_utc = true;   // false: MySQL runs it in the database's time zone
  bool is_read_only = false;
  bool follows = false;   // --check also checks what a stream of changes needs
  bool loads = true;      // false: `load` is "none", so the store only reports changes
  bool is_check = false;  // the program runs with --check
  bool mirrors = false;   // the server keeps all rows, and can compare them again and again

  bool has_hashes() const { return kind != DriverKind::kHttp && columns.value.empty(); }
  bool has_all_columns() const { return has_hashes() && columns.fields.empty(); }
};

// `argv` are names and values in turn. An empty value counts as not given.
Result<Settings> parse_settings(Bytes kind, std::span<const std::string> argv);

// Appends the elements of one RESP array, of at most 1 MiB. `input` keeps what was read beyond it.
[[nodiscard]] bool read_arguments(int descriptor, std::string& input,
                                  std::vector<std::string>& argv);

Status set_timeout(Settings& settings, Bytes text);

// The file's text without the line end. It is empty if the settings name no file.
Result<std::string> read_password(const Settings& settings);

}  // namespace cobnut::store_program
