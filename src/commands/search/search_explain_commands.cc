// The commands that show how a query is read, and where its time goes.
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "commands/families.h"
#include "commands/search/search_queries.h"
#include "commands/search/search_support.h"
#include "commands/search/valkey_clients.h"
#include "search/explain/plan.h"
#include "search/explain/profile_reply.h"
#include "search/run/prepared_query.h"
#include "search/schema/arg_reader.h"
#include "search_service/profiling.h"

namespace cobnut {
namespace {

using search_service::SearchTask;

// ---- FT.EXPLAIN and FT.EXPLAINCLI

// The plan follows from the definition alone, so it needs no snapshot, and no other node's keys.
std::vector<std::string> plan_of_search(SearchTask& task, Args args) {
  const std::optional<ParsedSearch> parsed = read_search(task, args);
  if (!parsed) return {};
  const search::Definition& definition = parsed->index->definition();
  const auto query = task.check(search::prepare_query(parsed->request.selection, definition, task));
  return query ? search::plan_lines(*query, definition, task) : std::vector<std::string>();
}

void explain_as_text(SearchTask& task, Args args, Reply& reply) {
  std::string text;
  for (const std::string& line : plan_of_search(task, args)) {
    if (task.take(line.size()) && task.step(1 + line.size() / 64)) text.append(line) += '\n';
  }
  reply.bulk(text);
}

void explain_as_lines(SearchTask& task, Args args, Reply& reply) {
  const std::vector<std::string> lines = plan_of_search(task, args);
  reply.array(lines.size());
  for (const std::string& line : lines) {
    if (task.step(1 + line.size() / 64)) reply.simple(line);
  }
}

// ---- FT.PROFILE

struct ProfileRequest {
  SearchTask::Body body;
  bool is_limited;
  std::vector<Bytes> argv;  // as the plain command would have them
};

Result<ProfileRequest> parse_profile(Args args) {
  search::ArgReader reader(args.argv().subspan(2));
  if (reader.accept("HYBRID")) return Error{search::not_supported("FT.PROFILE HYBRID")};
  const bool is_search = reader.accept("SEARCH");
  if (!is_search && !reader.accept("AGGREGATE"))
    return Error{"No `SEARCH` or `AGGREGATE` provided"};
  const bool is_limited = reader.accept("LIMITED");
  if (!reader.accept("QUERY") || reader.left() == 0)
    return Error{"The QUERY keyword and a query are expected"};
  ProfileRequest request{
      is_search ? search_index : aggregate_index, is_limited, {args[0], args[1]}};
  const std::span<const Bytes> query = args.argv().last(reader.left());
  request.argv.insert(request.argv.end(), query.begin(), query.end());
  return request;
}

void profile_query(SearchTask& task, Args args, Reply& reply) {
  const std::optional<ProfileRequest> request = task.check(parse_profile(args));
  if (!request || !task.ok()) return;
  const bool is_map = reply.resp() == 3, takes_only_numbers = is_glide(task.client);
  is_map ? reply.map(2) : reply.array(2);
  if (is_map) reply.simple("Results");
  search_service::Profiling profiling(task);
  request->body(task, Args(request->argv), reply);
  if (!task.ok()) return;
  const search::Profile own = profiling.finish();
  if (is_map) reply.simple("Profile");
  if (takes_only_numbers) return search::write_profile_times(reply, own);
  search::write_profile(reply, own, profiling.shards, request->is_limited, task);
}

constexpr CommandSpec kSearchExplainRows[] = {
    {.name = "ft.explain",
     .run = as_task<explain_as_text>,
     .arity = -3,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the length of the query",
     .summary = "Returns the plan of a query as one text.",
     .syntax =
         "index:string query [PARAMS params{count pair{name value}...}] [DIALECT dialect:integer]"},
    {.name = "ft.explaincli",
     .run = as_task<explain_as_lines>,
     .arity = -3,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the length of the query",
     .summary = "Returns the plan of a query as a list of lines.",
     .syntax =
         "index:string query [PARAMS params{count pair{name value}...}] [DIALECT dialect:integer]"},
    {.name = "ft.profile",
     .run = as_task<with_arrays_for_glide<profile_query>>,
     .arity = -5,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the number of matches",
     .summary = "Runs a search or an aggregation, and also returns its counts and times.",
     .syntax = "index:string command{SEARCH | AGGREGATE} [LIMITED] QUERY query [option...]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kSearchExplainCommands =
    command_rows<kSearchExplainRows, kSearchGroup>();

}  // namespace cobnut
