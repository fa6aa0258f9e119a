// What a session needs from a database or a service. Each map of a client has a driver of its own,
// which only that client's thread uses. It connects when it is needed, and again after a failure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/text.h"
#include "store_program/settings.h"
#include "store_protocol/column_types.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store_program {

constexpr size_t kValueBytesMax = 512 << 20;  // as the server's proto-max-bulk-len

struct Failure {
  enum Cause : uint8_t {
    kUnavailable,    // the failure may be transient
    kMisconfigured,  // needs the operator; only --check tells it from kUnavailable
    kFenced,
    // The store has answered these, and the session goes on.
    kRefused,   // a key or a value is the cause
    kFailed,    // the cause may be a key, a value or the store
    kTryAgain,  // some keys must wait: a row is locked, or a request was not sent
    kSlowDown,  // the store asks for fewer requests
    kUnmarked,  // the transaction could not leave its id in cobnut_writers, and is rolled back
  };
  // What it ends if several maps share the session. kMisconfigured usually concerns only the map.
  enum Extent : uint8_t {
    kUsual,
    kRequest,  // a brief wait for a locked table has run out
    kMap,
    kSession,
  };
  Cause cause;
  std::string text;
  int64_t wait_ms = 0;  // kSlowDown; 0: the store has not said how long
  Extent extent = kUsual;
  bool is_violation = false;    // a constraint refuses the write, so another order may help
  bool may_be_content = false;  // it is kFailed, but the values of one row can cause such an error

  bool ends_session() const { return cause < kRefused; }
};
using MaybeFailure = std::optional<Failure>;

inline Failure unavailable(std::string text) { return {Failure::kUnavailable, std::move(text)}; }
inline Failure misconfigured(std::string text) {
  return {Failure::kMisconfigured, std::move(text)};
}
inline Failure refused(std::string text) { return {Failure::kRefused, std::move(text)}; }
inline std::string in_quotes(Bytes name) { return "'" + printable(name, 100) + "'"; }
inline Failure unknown_command(Bytes name) { return refused("unknown command " + in_quotes(name)); }

struct Row {
  std::string value;                          // if the row is a string
  std::map<std::string, std::string> fields;  // if it is a hash
  std::optional<int64_t> expires_ms;          // Unix time
  MaybeFailure failure;  // the load has failed for this key alone; all else is then empty
};

using Rows = std::map<std::string, std::optional<Row>>;  // by key

class Driver;

// What a write was built on.
struct Condition {
  std::string field;
  std::optional<std::string> value;  // nullopt: NULL, or the row is absent or has expired

  // The driver sets these.
  bool has_failed = false;
  std::optional<std::string> present;
};

struct Write {
  enum Action : uint8_t { kSave, kDelete, kExpire };
  Action action;
  std::string key;
  Row row;

  // kSave: what becomes of the fields that neither `row` nor `removed` names.
  enum Scope : uint8_t {
    kWhole,    // they become NULL
    kPatch,    // they stay
    kUpdate,   // they stay, and the write is refused if there is no row
    kCreate,   // they stay, but those of an expired row get their defaults
    kReplace,  // they get their defaults
  };
  Scope scope = kWhole;
  std::vector<std::string> removed;  // fields that become NULL
  bool has_value = true;             // false: the value of a string stays
  bool keeps_expiry = false;         // the expiry column stays
  Driver* map = nullptr;
  std::vector<Condition> conditions;

  // The driver sets these.
  bool found = false;         // the write has changed a row
  bool has_defaults = false;  // the database has filled further fields, or has changed a value
  MaybeFailure failure;       // only this write has failed, in a store without transactions
};

// The writes of one EXEC.
struct Transaction {
  std::vector<Write> writes;
  std::map<Driver*, std::vector<std::string>> kept_keys;  // no delete may reach their rows
  bool may_reorder = false;
  std::vector<AttemptMark> marks;

  // The driver sets these when it fails.
  bool has_failed_conditions = false;
  bool is_unstored = false;  // no COMMIT was sent
  Driver* failed_map = nullptr;
};

// Who has held a fence name since this owner last held it.
enum class Claim : uint8_t {
  kKept,  // nobody else
  kFree,  // that cannot be known
  kUsed,  // another owner
};

// Makes the rows of a fence name in cobnut_writers belong to a new owner.
struct Adoption {
  std::string name, owner, id_of_new_rows;

  // The driver sets these.
  WritersFlaw flaw;
  std::array<std::string, kWriterSessions> ids;  // They are valid only without a flaw.
};

struct Page {
  std::vector<std::string> keys;
  std::optional<std::string> last;  // the next page begins after this row; nullopt: there is none

  bool wants_left_out = false;  // The caller sets this, and gets the next two.
  uint64_t left_out = 0;        // the rows that have no usable key
  std::string first_left_out;   // the key columns of one of them, printable
};

struct DatabaseClock {
  std::string identity;  // It outlasts a restart, but no promotion.
  int64_t unix_ms = 0;
};

// How a mirror of the table can be kept right.
struct MirrorMethod {
  enum Kind : uint8_t {
    kFollow,   // by the stream of changes
    kCompare,  // the stream reports only some changes
    kPoll,     // the stream reports nothing
  };
  Kind kind = kFollow;
  std::string reason;  // a clause for operators; empty for kFollow

  std::string name() const { return std::array{"follow", "compare", "poll"}[kind]; }
};

class Driver {
 public:
  virtual ~Driver() = default;

  virtual MaybeFailure ping() = 0;
  // Fills in the rows that exist and have not expired.
  virtual MaybeFailure load(Rows& rows) = 0;
  // REQUIRES: the first write, if there is one, belongs to this map.
  virtual MaybeFailure write(Transaction& transaction) = 0;

  // A driver for another map, in the same database session. nullptr: this store has no sessions.
  // REQUIRES: the settings of the first driver outlive it.
  virtual std::unique_ptr<Driver> share_session(const Settings&) { return nullptr; }
  // Gives up the name and the session. Afterwards only share_session() may be called.
  virtual void leave() {}

  // False: the last call has returned no failure, but does not prove that the store works.
  virtual bool has_worked() const { return true; }

  // REQUIRES: rows are hashes.
  virtual MaybeFailure fields(std::vector<std::string>& /*names*/) {
    return unknown_command("COLUMNS");
  }
  // `is_cached`: the types are those that the last request has found, and the store is not asked.
  virtual MaybeFailure types(bool /*is_cached*/, TypedColumns&) { return unknown_command("TYPES"); }
  virtual MaybeFailure catalog(TableCatalog&) { return unknown_command("CATALOG"); }
  // Takes the name from whoever holds it. `owner` may be empty.
  virtual MaybeFailure fence(Bytes /*name*/, Bytes /*owner*/) { return unknown_command("FENCE"); }
  // The same, but it fails with kFenced while another owner holds the name.
  virtual MaybeFailure claim(Bytes /*name*/, Bytes /*owner*/, Claim&) {
    return unknown_command("CLAIM");
  }
  // Shares the name with the owner's session that holds it.
  virtual MaybeFailure join(Bytes /*name*/, Bytes /*owner*/) { return unknown_command("JOIN"); }
  virtual MaybeFailure inspect_writers(WritersFlaw&) { return unknown_command("WRITERS"); }
  virtual MaybeFailure adopt_writers(Adoption&) { return unknown_command("ADOPT"); }
  virtual MaybeFailure scan(const std::optional<std::string>& /*after*/, size_t /*count*/, Page&) {
    return unknown_command("SCAN");
  }
  virtual MaybeFailure read_clock(DatabaseClock&) { return unknown_command("CLOCK"); }
  virtual MaybeFailure find_method(MirrorMethod&) { return unknown_command("METHOD"); }
};

// The settings outlive the driver. Their `timeout_ms` may change between any two calls.
std::unique_ptr<Driver> make_postgres_driver(const Settings& settings);
std::unique_ptr<Driver> make_sqlite_driver(const Settings& settings);
std::unique_ptr<Driver> make_mysql_driver(const Settings& settings);
std::unique_ptr<Driver> make_http_driver(const Settings& settings);

}  // namespace cobnut::store_program
