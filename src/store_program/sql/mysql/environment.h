// The time zone and the sql_mode of one session with MySQL. One thread.
//
// Our statements run with the server's own, so that defaults, triggers and views work as for any
// client. The user's SQL has the default syntax, and UTC unless its map says otherwise. The session
// changes between the two only when a statement needs that.
//
// A TIMESTAMP parameter is in UTC, and the server reads it as a local time. So it is converted.
// A local time of the repeated hour is ambiguous. A statement with such a parameter therefore runs
// in the zone's present offset, where NOW() is the same and no hour repeats.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "store_program/driver.h"
#include "store_program/sql/table.h"

namespace cobnut::store_program {

class MysqlConnection;

class MysqlEnvironment {
 public:
  // Begins anew, with what a new session has.
  MaybeFailure set_up(MysqlConnection& connection);

  // Prepares the session for a statement without parameters, or one that is only checked.
  MaybeFailure switch_for(MysqlConnection& connection, const Settings& settings, bool is_own);
  // The same for a run of `sql`. Converted parameters point into `texts` afterwards.
  MaybeFailure switch_for(MysqlConnection& connection, const Settings& settings, const Sql& sql,
                          bool needs_fixed_offset, Parameters& parameters, ParameterTexts& texts);

  bool takes_empty_for_null() const { return takes_empty_for_null_; }

 private:
  std::string zone_for(const Settings& settings, bool is_own) const;
  MaybeFailure change_to(MysqlConnection& connection, const std::string& zone, bool is_own);
  MaybeFailure respell(MysqlConnection& connection, std::string& time);
  MaybeFailure find_offset(MysqlConnection& connection, int64_t unix_s, int64_t& offset_s);
  MaybeFailure ask_offset(MysqlConnection& connection, int64_t unix_s);

  // Zones are expressions of SQL.
  std::string server_zone_, server_mode_, own_mode_;
  bool has_other_syntax_ = false;  // the server's mode changes what statements mean
  bool takes_empty_for_null_ = false;
  std::string zone_;  // these two are what the session has now
  bool has_own_mode_ = false;
  // The server's zone by Unix seconds: at most 8,193 entries, and 19 for each change of clocks.
  std::map<int64_t, int64_t> offsets_s_;
};

}  // namespace cobnut::store_program
