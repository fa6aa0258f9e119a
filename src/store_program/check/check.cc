#include "store_program/check/check.h"

#include <algorithm>
#include <cstdio>

#include "store_program/follow/streams.h"
#include "store_program/serving.h"
#include "store_program/sql/value_types.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store_program {
namespace {

void tell_tagged(Bytes tag, const std::string& text) { tell_operator(std::string(tag) + text); }

// tell_operator() would change the spaces in a name.
void tell_statements(Bytes tag, std::span<const std::string> statements) {
  for (const std::string& line : statements)
    fputs((std::string(tag) + line + "\n").c_str(), stderr);
}

bool writes_sql(const Settings& settings) {
  return settings.kind != DriverKind::kHttp && !settings.is_read_only;
}

void report_writers(Driver& driver) {
  WritersFlaw flaw;
  if (driver.inspect_writers(flaw) || flaw.cause.empty()) return;
  tell_tagged(report_tag::kWritersFlaw, flaw.cause);
  tell_statements(report_tag::kWritersSql, flaw.statements);
}

MaybeFailure try_map(const Settings& settings, bool is_report) {
  const std::unique_ptr<Driver> driver = make_driver(settings);
  if (auto failure = driver->ping()) return failure;
  if (is_report && writes_sql(settings)) report_writers(*driver);
  if (TypedColumns columns;
      is_report && settings.mirrors && settings.has_hashes() && !driver->types(true, columns))
    tell_statements(report_tag::kSchema, std::array{proposed_schema(columns)});
  TableCatalog catalog;
  if (!is_report || !settings.loads || driver->catalog(catalog)) return {};
  if (!catalog.database.empty()) tell_tagged(report_tag::kDatabase, catalog.database);
  for (const std::string& name : catalog.tables) tell_tagged(report_tag::kTable, name);
  for (const std::string& name : catalog.reached) tell_tagged(report_tag::kReached, name);
  if (catalog.has_code) tell_tagged(report_tag::kCode, "code");
  return {};
}

// A map that passes without a grant is not refused for it: it may never insert a row.
Findings survey_database(const Settings& settings, const MaybeFailure& map_failure) {
  Findings found;
  MaybeFailure failure;
  if (settings.kind == DriverKind::kPostgres)
    failure = survey_postgres(settings, map_failure, found);
  if (settings.kind == DriverKind::kMysql) failure = survey_mysql(settings, map_failure, found);
  if (map_failure) return found;
  if (failure) found.warnings.push_back("grants and limits are not checked: " + failure->text);
  for (const std::string& grant : found.grants)
    found.warnings.push_back("some writes may fail without " + grant);
  return found;
}

}  // namespace

int check_store(const Settings& settings, bool is_report) {
  MaybeFailure failure = try_map(settings, is_report);
  if (failure && failure->cause == Failure::kUnavailable) {
    tell_operator(failure->text);
    return kExitUnavailable;
  }
  const Findings found = survey_database(settings, failure);
  if (failure && is_report && writes_sql(settings))
    tell_statements(report_tag::kWritersSql, writers_setup_sql(settings, found.writers_place));
  std::vector<std::string> script;
  MaybeFailure of_stream = settings.follows ? check_stream(settings, script) : MaybeFailure();
  if (!of_stream && !script.empty())
    of_stream = misconfigured("the database is not set up for follow");
  // The stream's failure comes first if the grants may fix the other one.
  if (of_stream &&
      (!failure || (!found.grants.empty() && of_stream->cause != Failure::kUnavailable)))
    failure = of_stream;
  for (const std::string& grant : found.grants) {
    if (std::ranges::count(script, grant) == 0) script.push_back(grant);
  }

  const bool prints_script = !is_report && failure && !script.empty();
  for (const std::string& text : found.warnings) warn_operator(text);
  if (failure) tell_tagged(prints_script ? "-- " : "", failure->text);
  if (prints_script) {
    tell_operator("-- Run this as a superuser in the map's database:");
    tell_statements("", script);
  }
  if (is_report) {
    if (!found.server.empty()) tell_tagged(report_tag::kServer, found.server);
    if (!found.place.empty()) tell_tagged(report_tag::kPlace, found.place);
    for (const std::string& limit : found.limits) tell_tagged(report_tag::kLimit, limit);
    tell_statements(report_tag::kSql, script);
  }
  return !failure ? 0 : failure->cause == Failure::kUnavailable ? kExitUnavailable : kExitWrong;
}

}  // namespace cobnut::store_program
