// The commands that ask a search index. src/search reads their arguments and writes their replies.
#include "base/clock.h"
#include "base/errors.h"
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/search/search_queries.h"
#include "commands/search/search_support.h"
#include "commands/search/valkey_clients.h"
#include "search/aggregate/hybrid.h"
#include "search/explain/profiler.h"
#include "search/run/options.h"
#include "search/run/prepared_query.h"
#include "search/run/search.h"
#include "search/snippet/snippets.h"
#include "search_service/aggregations.h"
#include "search_service/covered_stores.h"

namespace cobnut {
namespace {

using search_service::Cursors;
using search_service::SearchTask;

// The index that a command names. It is usable unless the task has failed.
class QueriedIndex final : public search::Finder {
 public:
  QueriedIndex(SearchTask& task, Bytes name, std::span<const Bytes> query,
               const char* absent = nullptr)
      : coordinator(search_service::make_coordinator(task)),
        index(search_service::index_for(task.indexes, name, query)),
        task_(task),
        name_(name),
        query_(query),
        absent_(absent) {
    if (index != nullptr && task.may_use(definition(), acl::kReads)) {
      task.require(definition(), acl::kReads);
    } else {
      pull();
    }
  }

  // True: this node may have been behind its cluster, so the name was looked up again.
  bool refresh() {
    if (is_pulled_ || !coordinator->may_be_behind()) return false;
    pull();
    return true;
  }

  const search::Definition& definition() const { return index->definition(); }
  search::ResultRows find(const search::Selection& selection, search::Budget&) override {
    return task_.ok() ? coordinator->find(index, selection, access) : search::ResultRows();
  }

  template <typename Parsed>
  std::optional<Parsed> parse(Result<Parsed> (*parser)(std::span<const Bytes>,
                                                       const search::Definition&,
                                                       const search::QueryOptions&)) {
    if (!task_.ok()) return std::nullopt;
    const search::StageTimer timer(task_.profiler, search::stages::kParsing);
    const Options& options = task_.server.options.current();
    search::QueryOptions defaults{
        .dialect = static_cast<int>(options.search_default_dialect),
        .affix_bytes_min = static_cast<uint32_t>(options.search_min_prefix),
        .synonyms = task_.indexes.synonyms_of(definition().name)};
    Result<Parsed> parsed = parser(query_, definition(), defaults);
    if (parsed && parsed->timeout_ms) task_.set_timeout(*parsed->timeout_ms);
    if (parsed && defaults.dialect == 1 && needs_second_dialect(*parsed)) {
      defaults.dialect = 2;  // a DIALECT among the arguments still overrides it
      parsed = parser(query_, definition(), defaults);
    }
    if (!task_.ok()) return std::nullopt;
    return refresh() ? parse(parser) : task_.check(std::move(parsed));  // TIMEOUT bounds the pull
  }

  Cursors::Owner cursor_owner() const {
    const ClientInfo* const info = task_.client.info;
    return {definition().name, info != nullptr ? task_.server.users.newest_of(*info)->name() : ""};
  }

  const std::unique_ptr<search_service::Coordinator> coordinator;
  search_service::IndexPointer index;
  search_service::RowAccess access = search_service::RowAccess::kReturn;

 private:
  bool needs_second_dialect(search::SearchRequest& request) {
    return request.selection.options.dialect == 1 &&
           !search::parse_ahead(request.selection, definition(), task_) && !fits_first_dialect();
  }
  bool needs_second_dialect(search::AggregateRequest&) { return !fits_first_dialect(); }
  static bool needs_second_dialect(search::HybridRequest&) { return false; }  // it has it anyway
  bool fits_first_dialect() { return search::fits_first_dialect(query_[0], definition(), task_); }

  void pull() {
    constexpr size_t kNameShown = 256;
    is_pulled_ = true;
    coordinator->pull_catalog();
    index = search_service::index_for(task_.indexes, name_, query_);
    if (index != nullptr) {
      task_.require(definition(), acl::kReads);
    } else {
      fail_without_index(
          task_, name_,
          absent_ != nullptr ? absent_ : printable(name_, kNameShown) + ": no such index");
    }
  }

  SearchTask& task_;
  const Bytes name_;
  const std::span<const Bytes> query_;
  const char* const absent_;
  bool is_pulled_ = false;
};

// ---- cursors

// Returns 0 if the task has failed.
int64_t open_cursor(SearchTask& task, const QueriedIndex& asked, const Cursors::Contents& contents,
                    const search::CursorOptions& options) {
  if (!task.ok()) return 0;
  return task
      .check(
          task.indexes.cursors.open(asked.cursor_owner(), contents, options, monotonic_clock_ms()))
      .value_or(0);
}

// The rows of a page that fails are lost, so its cursor ends.
void write_page(SearchTask& task, const QueriedIndex& asked, int64_t id, size_t count,
                Reply& reply) {
  Cursors& cursors = task.indexes.cursors;
  auto page = cursors.read(asked.cursor_owner(), id, count, monotonic_clock_ms());
  if (!page) return task.fail("Cursor not found, id: " + std::to_string(id));
  search_service::complete_page(task, *asked.coordinator, asked.index, *page);
  reply.array(2);
  search::write_table(reply, page->table, page->first, page->count, task);
  reply.integer(page->cursor);
  if (!task.ok()) cursors.close(asked.cursor_owner(), id);
}

void read_cursor(SearchTask& task, Args args, Reply& reply) {
  const std::optional<int64_t> id = parse_int(args[3]);
  if (!id) return task.fail("Bad cursor ID");
  const bool has_count = args.size() == 6 && equal_ignore_case(args[4], "count");
  if (args.size() > 4 && !has_count) return task.fail(std::string(err::kSyntax));
  const std::optional<uint64_t> count = has_count ? parse_uint(args[5]) : 0;
  if (!count) return task.fail("Bad value for COUNT");
  const QueriedIndex asked(task, args[2], {});
  if (task.ok()) write_page(task, asked, *id, *count, reply);
}

void delete_cursor(SearchTask& task, Args args, Reply& reply) {
  const std::optional<int64_t> id = parse_int(args[3]);
  if (!id) return task.fail("Bad cursor ID");
  const QueriedIndex asked(task, args[2], {});
  if (task.ok() && !task.indexes.cursors.close(asked.cursor_owner(), *id))
    task.fail("Cursor does not exist");
  reply.ok();
}

}  // namespace

// ---- queries

void search_index(SearchTask& task, Args args, Reply& reply) {
  QueriedIndex asked(task, args[1], args.argv().subspan(2));
  const auto request = asked.parse(search::parse_search);
  if (!request) return;
  const search::ResultRows rows =
      search::find_with_snippets(*request, asked.definition(), asked, task);
  if (task.ok()) search::write_search(reply, *request, rows, task);
}

void aggregate_index(SearchTask& task, Args args, Reply& reply) {
  QueriedIndex asked(task, args[1], args.argv().subspan(2));
  const auto request = asked.parse(search::parse_aggregate);
  if (!request) return;
  const Cursors::Contents result =
      search_service::aggregate(task, *asked.coordinator, asked.index, *request);
  const search::ResultTable& table = result.table;
  if (!request->cursor) search_service::note_rows(task, *asked.coordinator, table);
  if (!task.ok()) return;
  if (!request->cursor) return search::write_table(reply, table, task);
  write_page(task, asked, open_cursor(task, asked, result, *request->cursor), 0, reply);
}

std::optional<ParsedSearch> read_search(SearchTask& task, Args args) {
  QueriedIndex asked(task, args[1], args.argv().subspan(2));
  std::optional<search::SearchRequest> request = asked.parse(search::parse_search);
  if (!request) return std::nullopt;
  return ParsedSearch{asked.index, std::move(*request)};
}

namespace {

void search_hybrid(SearchTask& task, Args args, Reply& reply) {
  QueriedIndex asked(task, args[1], args.argv().subspan(2));
  const auto request = asked.parse(search::parse_hybrid);
  if (!request) return;
  asked.access = search_service::RowAccess::kPeek;
  if (request->cursor) {
    const search::HybridSides sides = search::run_hybrid_sides(*request, asked, task);
    const int64_t of_text = open_cursor(task, asked, {sides.search}, *request->cursor);
    const int64_t of_vector = open_cursor(task, asked, {sides.vsim}, *request->cursor);
    if (!task.ok()) task.indexes.cursors.close(asked.cursor_owner(), of_text);
    return search::write_hybrid_cursors(reply, of_text, of_vector);
  }
  const search::ResultTable table = search::run_hybrid(*request, asked.definition(), asked, task);
  search_service::note_rows(task, *asked.coordinator, table);
  if (task.ok())
    search::write_hybrid(reply, table, static_cast<double>(task.elapsed_us()) / 1000, task);
}

void list_tags(SearchTask& task, Args args, Reply& reply) {
  QueriedIndex asked(task, args[1], args.argv().subspan(2));
  asked.refresh();
  if (!task.ok()) return;
  const search::Field* const field = asked.definition().find(args[2]);
  if (field == nullptr) return task.fail("No such field");
  if (field->type != search::FieldType::kTag) return task.fail("Not a tag field");
  const std::vector<std::string> tags = asked.coordinator->tag_values(asked.index, field->number);
  reply.set(tags.size());
  for (const std::string& tag : tags) {
    if (task.step(2)) reply.bulk(tag);
  }
}

// search-timeout is meant for queries, and may be too short to count the keys of a rebuilt index.
void describe_index(SearchTask& task, Args args, Reply& reply) {
  constexpr uint64_t kDescribeMsMax = 600'000;
  task.set_timeout(kDescribeMsMax);
  bool is_local = false;
  for (const Bytes arg : args.argv().subspan(2)) {
    if (search::is_wholeness_option(arg)) continue;
    is_local = equal_ignore_case(arg, "local");
    if (!is_local && !equal_ignore_case(arg, "primary") && !equal_ignore_case(arg, "cluster"))
      return task.fail(std::string(err::kSyntax));
  }
  QueriedIndex asked(task, args[1], {},
                     task.client.in_script ? err::kNoIndexInScript : err::kNoIndex);
  asked.refresh();
  if (!task.ok()) return;
  const search_service::Coordinator::Report report =
      is_local ? search_service::Coordinator(task).report(asked.index)
               : asked.coordinator->report(asked.index);
  std::vector<std::string> cached_only_maps;
  for (const StorePointer& store :
       search_service::covered_stores(task.server, asked.definition())) {
    if (store->mirror == nullptr) cached_only_maps.push_back(store->name);
  }
  search::write_info(reply, asked.definition(), report.stats, report.state,
                     asked.index->index.vector_stores(), cached_only_maps);
}

constexpr Bytes kFtCursorHelp[] = {
    "DEL <index> <cursor>",
    "    Closes a cursor.",
    "READ <index> <cursor> [COUNT <count>]",
    "    Returns the next rows of a cursor.",
};

constexpr CommandSpec kSearchCursorRows[] = {
    {.name = "ft.cursor|del",
     .run = as_task<delete_cursor>,
     .arity = 4,
     .flags = kReadsIndex,
     .complexity = "O(1)",
     .summary = "Closes a cursor.",
     .syntax = "index:string cursor"},
    help_row<kFtCursorHelp>("ft.cursor|help", "Explains the subcommands of FT.CURSOR."),
    {.name = "ft.cursor|read",
     .run = as_task<read_cursor>,
     .arity = -4,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the number of rows returned",
     .summary = "Returns the next rows of a cursor.",
     .syntax = "index:string cursor [COUNT count]"},
};

constexpr CommandSpec kSearchQueryRows[] = {
    {.name = "ft.aggregate",
     .run = as_task<with_arrays_for_glide<aggregate_index>>,
     .arity = -3,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the number of matches",
     .summary = "Groups, computes and sorts over the matches of a query.",
     .syntax =
         "index:string query [LOAD load{count field...}] [GROUPBY... groupby{count property... "
         "[REDUCE... reduce{function count argument... [AS name]}]}] [APPLY... "
         "apply{expression AS name}] [FILTER... expression] [SORTBY sortby{count property...}] "
         "[LIMIT limit{offset count}] [WITHCURSOR] [PARAMS params{count pair{name value}...}] "
         "[TIMEOUT milliseconds] [DIALECT dialect:integer]"},
    {.name = "ft.cursor",
     .arity = -2,
     .acl = "@search",
     .summary = "A container for commands on the cursors of aggregations.",
     .subcommands = kSearchCursorRows},
    {.name = "ft.hybrid",
     .run = as_task<search_hybrid>,
     .arity = -3,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the number of matches",
     .summary = "Fuses the best matches of a text query and of a vector query.",
     .syntax = "index:string SEARCH query VSIM vsim{field vector [option...]} [COMBINE "
               "combine{method{RRF | LINEAR} count [option...]}] [LOAD load{count "
               "field...}] [LIMIT limit{offset count}] [PARAMS params{count pair{name "
               "value}...}] [TIMEOUT milliseconds]"},
    {.name = "ft.info",
     .run = as_task<with_arrays_for_glide<describe_index>>,
     .arity = -2,
     .flags = kSolo | kSearches,  // as on Redis, @read does not allow it

     .complexity = "O(N) where N is the number of fields",
     .summary = "Returns the definition and the sizes of an index.",
     .syntax = "index:string [scope{LOCAL | PRIMARY | CLUSTER}]"},
    {.name = "ft.search",
     .run = as_task<with_arrays_for_glide<search_index>>,
     .arity = -3,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the number of matches",
     .summary = "Returns the documents that match a query.",
     .syntax = "index:string query [NOCONTENT] [VERBATIM] [WITHSCORES] [RETURN "
               "return{count field...}] [SUMMARIZE summarize{[FIELDS fields{count field...}] "
               "[FRAGS fragments:integer] [LEN words:integer] [SEPARATOR separator]}] [HIGHLIGHT "
               "highlight{[FIELDS fields{count field...}] [TAGS tags{open close}]}] "
               "[SCORER scorer] [SORTBY sortby{field [order{ASC "
               "| DESC}]}] [LIMIT limit{offset count}] [PARAMS params{count pair{name "
               "value}...}] [TIMEOUT milliseconds] [DIALECT dialect:integer]"},
    {.name = "ft.tagvals",
     .run = as_task<list_tags>,
     .arity = 3,
     .flags = kReadsIndex,
     .complexity = "O(N) where N is the number of tags",
     .summary = "Returns the distinct tags of a field.",
     .syntax = "index:string field"},
};

}  // namespace

constinit const std::span<const CommandSpec> kSearchQueryCommands =
    command_rows<kSearchQueryRows, kSearchGroup>();

}  // namespace cobnut
