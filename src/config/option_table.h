// The table of options: one row for each, from which all of these are made:
//
//   toml.cc, redis_conf.cc   reading configuration files
//   flags.cc                 the flags of the command line, --help
//   config_command.cc        CONFIG GET and CONFIG SET
//   reference.cc             conf/reference.toml
//
// An option has the same name everywhere, that of redis.conf if Redis has it; in TOML it is in a
// table. Every option of redis-server 7.0.15 is known. One whose feature does not exist here is
// checked, stored and shown, but has no effect, and its row says so. If it promises safety, it is
// refused. src/NEW_OPTION.md shows how to add an option. Constant; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "config/options.h"

namespace cobnut {

struct OutputLimitField {};  // the three OutputLimits

// An option without effect, kept as text in Options::stored.
enum class StoredKind : uint8_t { kYesNo, kNumber, kText, kName };
struct StoredField {
  StoredKind kind;
  Bytes initial;
};

// A C++ enum in Options, reached as an integer; the row's `names` are its enumerators in order.
struct EnumField {
  int (*get)(const Options&);
  void (*set)(Options&, int);
};

template <auto kMember>
constexpr EnumField enum_field() {
  using Enum = std::remove_cvref_t<decltype(std::declval<Options>().*kMember)>;
  return {[](const Options& o) { return static_cast<int>(o.*kMember); },
          [](Options& o, int value) { o.*kMember = static_cast<Enum>(value); }};
}

using OptionField =
    std::variant<bool Options::*, int64_t Options::*, uint64_t Options::*, double Options::*,
                 std::string Options::*, std::vector<std::string> Options::*, EnumField,
                 OutputLimitField, StoredField>;

// How a number is written, beyond its field's type.
enum class OptionUnit : uint8_t { kNone, kSeconds, kMilliseconds, kMicroseconds, kMemory, kOctal };

// Whether CONFIG SET may change an option, and what keep-settings does with such a change.
enum class Runtime : uint8_t {
  kNo,
  kUnkept,  // The change ends with the process.
  kLocal,   // It is kept. It belongs to this machine, as addresses, paths and sizes of memory do.
  kShared,  // It is kept, and reaches all members of a failover group.
};

struct Option {
  Bytes table;  // the TOML table that holds the option; option_table() takes it from the topic
  Bytes name;   // TOML key, redis.conf name, flag without its dashes
  OptionField field;
  OptionUnit unit = OptionUnit::kNone;
  int64_t min = 0;               // smallest value of a number
  uint64_t max = INT64_MAX;      // largest value of a number
  bool excludes_bounds = false;  // a fraction may equal neither `min` nor `max`
  // If set, a size may be given as a share of the memory, such as "75%". This field keeps the
  // share.
  int64_t Options::*percent = nullptr;
  bool power_of_two = false;     // a size must be a power of two
  std::span<const Bytes> names;  // the allowed values of an enum, or of a text with fixed choices
  Runtime runtime = Runtime::kNo;
  bool ours = false;     // redis-server has no such option: CONFIG SET takes the value that it has
  bool guarded = false;  // only where enable-protected-configs allows it
  bool secret = false;   // never shown in messages and logs
  bool hidden = false;   // CONFIG GET shows it only when it is named
  bool is_multi_arg = false;  // redis.conf writes it as several words
  Bytes alias;                // a second name of the option, or empty
  Bytes second_table;         // another TOML table that may hold the option or its alias, or empty
  Bytes missing;              // why the option has no effect, such as "sockets are not marked"
  Bytes refused;              // why it cannot have another value than its default, or empty
  // Validates a text, a list or a stored option, and may normalise `text`. Returns the error in
  // Redis's words, or an empty string.
  std::string (*check)(std::string& text) = nullptr;
  Bytes doc;  // one line

  bool is_settable() const { return runtime != Runtime::kNo; }
  bool is_list() const {
    return std::holds_alternative<std::vector<std::string> Options::*>(field);
  }
  bool is_stored(StoredKind kind) const {
    const auto* stored = std::get_if<StoredField>(&field);
    return stored != nullptr && stored->kind == kind;
  }
  bool is_bool() const {
    return std::holds_alternative<bool Options::*>(field) || is_stored(StoredKind::kYesNo);
  }
  bool is_limit() const { return std::holds_alternative<OutputLimitField>(field); }
  // A plain number, which TOML writes without quotes; sizes may also be quoted ("64mb").
  bool is_number() const;
  bool is_real() const { return std::holds_alternative<double Options::*>(field); }
  std::string full_name() const { return std::string(table) + "." + std::string(name); }
};

std::span<const Option> option_table();  // grouped by table
const Option* find_option(Bytes name);   // by redis.conf name, any case; nullptr: unknown

// The rows of one subject. A table may have several topics, which then follow each other.
struct OptionTopic {
  Bytes table;
  std::span<const Option> rows;
  // Files that have the options in this table go on working. A row opts out by naming its `table`.
  Bytes second_table = {};
};
std::vector<OptionTopic> option_topics();  // in the order of option_table()

std::span<const Option> log_rows();
std::span<const Option> type_rows();
std::span<const Option> tier_rows();
std::span<const Option> persistence_rows();
std::span<const Option> archive_rows();
std::span<const Option> backup_rows();
std::span<const Option> replication_rows();
std::span<const Option> cluster_rows();
std::span<const Option> failover_rows();
std::span<const Option> tls_rows();
std::span<const Option> redis_rows();  // the options of Redis and Valkey that have no effect

// The value as CONFIG GET and redis.conf write it.
std::string option_text(const Options& options, const Option& option);
// The same for a file, where a share of the memory stays one: the next machine may have more.
std::string option_file_text(const Options& options, const Option& option);
// Whether the field has the default's value.
bool option_is_default(const Options& options, const Option& option);

// Why a value is refused.
struct ValueError {
  std::string redis;     // Redis's words, for CONFIG SET
  std::string friendly;  // for files and flags: "must be a whole number from 0 to 65535"
};
// Reads a value as redis.conf writes it, and notes the option as written. A wrong one leaves
// `options` as it was. What the row refuses is taken here: option_refused() tells once all values
// are known.
std::optional<ValueError> set_option_text(Options& options, const Option& option, Bytes text);

// Why the value that `options` has cannot be served, or empty.
Bytes option_refused(const Options& options, const Option& option);

std::string option_allowed(const Option& option);  // "a whole number from 0 to 65535"

// The known full name nearest to what was written, or nothing when none is near.
std::string nearest_option(Bytes written);

}  // namespace cobnut
