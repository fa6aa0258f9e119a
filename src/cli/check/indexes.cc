#include "cli/check/indexes.h"

#include <map>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cli/check/index_commands.h"
#include "cli/check/index_info.h"
#include "persist/file_bytes.h"
#include "rdb/file_reader.h"
#include "search_service/index_catalog.h"

namespace cobnut::cli::check {
namespace {

constexpr size_t kIndexesMax = search_service::IndexCatalog::kIndexesMax;

// "ERR Unknown index name" is no such error.
bool is_unknown_command(const Answer& answer) {
  return refusal_of(answer) == Refusal::kUnknown &&
         to_lower(answer.text).starts_with("err unknown command");
}

// ---- a running server

class IndexCheck {
 public:
  IndexCheck(Source& source, Section& section) : source_(source), section_(section) {}

  Status run() {
    for (Node& master : source_.masters) RETURN_IF_ERROR(list_indexes(master));
    RETURN_IF_ERROR(check_other_databases(source_.masters.front()));
    if (owners_.empty() && section_.findings.empty()) section_.fine("There is no search index.");
    if (owners_.empty()) return Ok{};
    for (const auto& [name, node] : owners_) RETURN_IF_ERROR(check_index(name, *node));
    if (!table_.rows.empty()) section_.tables.push_back(std::move(table_));
    section_.note(
        "Indexes do not move with their keys. Create them before an application writes. "
        "--print-indexes prints only their "
        "commands, for the standard input of redis-cli.");
    if (has_valkey_index_)
      section_.note("Programs for valkey-search need search-default-dialect 2 on Cobnut.");
    return has_redis_index_ ? check_hidden_options(*owners_.begin()->second) : Status(Ok{});
  }

 private:
  // In a cluster without a coordinator, each master has indexes of its own.
  Status list_indexes(Node& node) {
    const Words requests[] = {{"SELECT", "0"}, {"FT._LIST"}};
    Result<std::vector<Answer>> answers = node.ask_all(requests);
    RETURN_IF_ERROR(answers);
    const Answer& list = answers->back();
    if (list.is_error()) return explain_refused_list(node, list);
    for (const Answer& name : list.elements) {
      if (owners_.size() == kIndexesMax && !owners_.contains(name.text)) {
        section_.obstacle(formatted(
            "There are more than the {} indexes that Cobnut can have. The others get no commands.",
            kIndexesMax));
        break;
      }
      owners_.emplace(name.text, &node);
    }
    return Ok{};
  }

  // A server may have search, and hide only FT._LIST.
  Status explain_refused_list(Node& node, const Answer& list) {
    if (is_unknown_command(list)) {
      Result<Answer> info = node.ask({"FT.INFO", ""});
      RETURN_IF_ERROR(info);
      if (is_unknown_command(*info)) return Ok{};
    }
    section_.refused("Search indexes", "FT._LIST", list);
    return Ok{};
  }

  // Only valkey-search has indexes outside of database 0.
  Status check_other_databases(Node& node) {
    if (node.info("server_name") != "valkey") return Ok{};
    for (const auto& [field, value] : node.info()) {
      if (!field.starts_with("db") || parse_int(field.substr(2)).value_or(0) <= 0) continue;
      const Words requests[] = {{"SELECT", field.substr(2)}, {"FT._LIST"}, {"SELECT", "0"}};
      Result<std::vector<Answer>> answers = node.ask_all(requests);
      RETURN_IF_ERROR(answers);
      if (answers->front().is_error() || (*answers)[1].elements.empty()) continue;
      section_.obstacle("Database " + field.substr(2) + " has indexes, such as " +
                        shown_name((*answers)[1].elements[0].text) +
                        ". Cobnut has indexes only in database 0.");
    }
    return Ok{};
  }

  Status check_index(const std::string& name, Node& node) {
    Result<Answer> info = node.ask({"FT.INFO", name});
    RETURN_IF_ERROR(info);
    if (info->is_error()) {
      section_.refused("The index " + shown_name(name), "FT.INFO", *info);
      return Ok{};
    }
    SourceIndex index = read_index_info(name, *info);
    (index.is_of_valkey ? has_valkey_index_ : has_redis_index_) = true;
    table_.rows.push_back(
        {name, Cell::count(std::ssize(index.fields)), Cell::count(index.documents)});
    if (const std::optional<Words> create = create_command(index)) {
      section_.command(*create);
      RETURN_IF_ERROR(add_aliases(index, node));
      RETURN_IF_ERROR(add_synonyms(index, node));
    }
    for (Finding& finding : index.findings) section_.add(finding.kind, std::move(finding.text));
    return Ok{};
  }

  // valkey-search has neither aliases nor synonyms. Redis can list aliases since version 8.10.
  Status add_aliases(const SourceIndex& index, Node& node) {
    Result<Answer> aliases = node.ask({"FT.ALIASLIST", index.name});
    RETURN_IF_ERROR(aliases);
    for (const Answer& alias : aliases->elements)
      section_.command({"FT.ALIASADD", alias.text, index.name});
    if (!aliases->is_error() || index.is_of_valkey) return Ok{};
    if (is_unknown_command(*aliases)) {
      section_.not_checked(
          "Aliases: this server cannot list them. A check of its dump file prints their commands.");
    } else if (!std::exchange(has_refused_aliases_, true)) {
      section_.refused("Aliases", "FT.ALIASLIST", *aliases);
    }
    return Ok{};
  }

  Status add_synonyms(SourceIndex& index, Node& node) {
    Result<Answer> dump = node.ask({"FT.SYNDUMP", index.name});
    RETURN_IF_ERROR(dump);
    for (const Words& command : synonym_commands(index, *dump)) section_.command(command);
    if (dump->is_error() && !index.is_of_valkey) section_.refused("Synonyms", "FT.SYNDUMP", *dump);
    return Ok{};
  }

  Status check_hidden_options(Node& node) {
    section_.not_checked(
        "FT.INFO may hide EF_RUNTIME and EPSILON, which you can add, and PHONETIC and TEMPORARY, "
        "which Cobnut lacks. Compare the commands with those of your applications.");
    Result<Answer> setting = node.ask({"FT.CONFIG", "GET", "DEFAULT_DIALECT"});
    RETURN_IF_ERROR(setting);
    for (const Answer& pair : setting->elements) {
      const int64_t dialect = parse_int(pair.field("DEFAULT_DIALECT")).value_or(1);
      if (dialect != 1)
        section_.note(formatted("Give Cobnut search-default-dialect {}, as Redis has.", dialect));
    }
    return Ok{};
  }

  Source& source_;
  Section& section_;
  std::map<std::string, Node*> owners_;  // by the name of an index: a master that has it
  Table table_{"indexes", {"index", "fields", "documents"}};
  bool has_redis_index_ = false, has_valkey_index_ = false, has_refused_aliases_ = false;
};

// ---- a dump file

void report_indexes_of_dump(const std::vector<rdb::ForeignIndex>& indexes, Section& section) {
  Table table{"indexes", {"index", "aliases"}};
  for (const rdb::ForeignIndex& index : indexes) {
    if (index.name.empty()) continue;
    table.rows.push_back({index.name, Cell::count(std::ssize(index.aliases))});
    for (const std::string& alias : index.aliases)
      section.command({"FT.ALIASADD", alias, index.name});
  }
  if (table.rows.size() < indexes.size())
    section.not_checked("Names and aliases: this version of RediSearch has an unknown format.");
  if (!table.rows.empty()) section.tables.push_back(std::move(table));
  section.not_checked(
      formatted("Indexes do not move with their keys, and the file has {}. Check the running "
                "server to get their FT.CREATE commands.",
                indexes.size()));
}

// RediSearch writes its indexes before the keys, and valkey-search after them.
Status check_dump(const std::string& path, Section& section) {
  auto file = FileBytes::open(path);
  if (!file.ok()) return Error{path + ": " + file.error()};
  Result<rdb::FileInfo> head = rdb::read_head(**file);
  if (!head.ok()) return Error{path + ": " + head.error()};
  if (!head->foreign_indexes.empty()) {
    report_indexes_of_dump(head->foreign_indexes, section);
  } else if (head->is_of_valkey) {
    section.not_checked("Indexes of valkey-search: check the running server.");
  } else {
    section.fine("The file has no search index of Redis.");
  }
  return Ok{};
}

}  // namespace

Status check_indexes(Source& source, Report& report) {
  Section& section = report.section("Indexes");
  return source.is_file() ? check_dump(source.dump_path, section)
                          : IndexCheck(source, section).run();
}

}  // namespace cobnut::cli::check
