#ifdef COBNUT_HAS_MYSQL

#include "store_program/sql/mysql/errors.h"

#include <errmsg.h>
#include <mysqld_error.h>

#include <algorithm>
#include <initializer_list>

#include "base/format.h"

namespace cobnut::store_program {
namespace {

// Only MySQL has these, so MariaDB's header lacks them.
constexpr unsigned kMysqlQueryTimeout = 3024, kMysqlGeneratedValue = 3105,
                   kMysqlCheckViolated = 3819, kMysqlCannotConvert = 3854,
                   kMysqlImpossibleConversion = 3988, kMysqlAccountLocked = 3118,
                   kMysqlNeedsTls = 3159;

bool has_number(const MysqlError& error, std::initializer_list<unsigned> numbers) {
  return std::ranges::count(numbers, error.number) > 0;
}

bool is_of_client_library(const MysqlError& error) {
  return (error.number >= CR_MIN_ERROR && error.number <= CR_MAX_ERROR) ||
         (error.number >= CER_MIN_ERROR && error.number <= CER_MAX_ERROR);
}

Failure::Cause cause_of_mysql_error(const MysqlError& error) {
  const Bytes family = Bytes(error.sqlstate).substr(0, 2);
  // A trigger's SIGNAL may have any number, but its usual SQLSTATE is 45000.
  if (family == "45") return Failure::kFailed;
  if (is_of_client_library(error) ||
      has_number(error, {ER_CONNECTION_KILLED, ER_SERVER_SHUTDOWN, ER_UNKNOWN_COM_ERROR,
                         ER_USER_LIMIT_REACHED, ER_MAX_PREPARED_STMT_COUNT_REACHED})) {
    return Failure::kUnavailable;
  }
  // These fail every key, but only when the statement runs.
  if (has_number(error,
                 {ER_OPTION_PREVENTS_STATEMENT, ER_READ_ONLY_MODE, ER_OPEN_AS_READONLY,
                  ER_CANT_LOCK, ER_INNODB_READ_ONLY, ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION,
                  ER_BINLOG_STMT_MODE_AND_ROW_ENGINE, ER_NO_SUCH_USER, ER_SP_DOES_NOT_EXIST,
                  ER_PROCACCESS_DENIED_ERROR, ER_WARNING_NON_DEFAULT_VALUE_FOR_GENERATED_COLUMN,
                  kMysqlGeneratedValue})) {
    return Failure::kMisconfigured;
  }
  if (family == "22" || family == "23" || error.lacks_character() ||
      has_number(error, {WARN_DATA_TRUNCATED, ER_NO_DEFAULT_FOR_FIELD,
                         ER_TRUNCATED_WRONG_VALUE_FOR_FIELD, kMysqlCheckViolated})) {
    return Failure::kRefused;
  }
  if (family == "40" ||
      has_number(error, {ER_LOCK_WAIT_TIMEOUT, ER_STATEMENT_TIMEOUT, kMysqlQueryTimeout,
                         ER_QUERY_INTERRUPTED, ER_DISK_FULL, ER_RECORD_FILE_FULL, ER_OUTOFMEMORY,
                         ER_OUT_OF_RESOURCES, ER_LOCK_TABLE_FULL, ER_TABLE_DEF_CHANGED,
                         ER_NEED_REPREPARE})) {
    return Failure::kTryAgain;
  }
  return Failure::kFailed;
}

}  // namespace

Failure MysqlError::failure() const {
  return {.cause = cause_of_mysql_error(*this),
          .text = formatted("{} (error {})", message, number),
          .is_violation = sqlstate.starts_with("23"),
          .may_be_content = sqlstate == "21000" || sqlstate.starts_with("45")};
}

Failure MysqlError::failure_of_login() const {
  const std::string text = failure().text;
  if (number == CR_SSL_CONNECTION_ERROR) {
    return misconfigured(text +
                         "; the server needs a certificate for this host from an authority in "
                         "store-ca-file, or the address must end with ?tls=no");
  }
  const bool is_wrong =
      sqlstate == "28000" ||
      has_number(*this,
                 {ER_DBACCESS_DENIED_ERROR, ER_BAD_DB_ERROR, ER_HOST_NOT_PRIVILEGED,
                  ER_MUST_CHANGE_PASSWORD_LOGIN, ER_ACCOUNT_HAS_BEEN_LOCKED, kMysqlAccountLocked,
                  kMysqlNeedsTls, CR_AUTH_PLUGIN_CANNOT_LOAD, CR_PLUGIN_NOT_ALLOWED});
  return is_wrong ? misconfigured(text) : unavailable(text);
}

bool MysqlError::is_denied() const {
  return has_number(*this,
                    {ER_TABLEACCESS_DENIED_ERROR, ER_COLUMNACCESS_DENIED_ERROR,
                     ER_OPTION_PREVENTS_STATEMENT, ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION});
}

bool MysqlError::lacks_character() const {
  return has_number(
      *this, {ER_CANT_AGGREGATE_2COLLATIONS, ER_CANT_AGGREGATE_3COLLATIONS,
              ER_CANT_AGGREGATE_NCOLLATIONS, kMysqlCannotConvert, kMysqlImpossibleConversion});
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_MYSQL
