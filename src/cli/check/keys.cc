#include "cli/check/keys.h"

#include <cmath>
#include <map>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cli/check/keys/dump_keys.h"
#include "cli/check/keys/estimate.h"
#include "cli/check/keys/memory_limit.h"
#include "cli/check/keys/server_census.h"
#include "cli/check/keys/server_values.h"

namespace cobnut::cli::check {
namespace {

std::string name_text(Bytes key) {
  constexpr size_t kNameBytesShown = 60;
  return quoted_word(key.substr(0, kNameBytesShown)) + (key.size() > kNameBytesShown ? "..." : "");
}

std::string examples_text(const rdb::UnsupportedKeys::OfType& of_type) {
  std::string text;
  for (const auto& [db, key] : of_type.examples) {
    text += (text.empty() ? "" : ", ") + name_text(key);
    if (db != 0) text += " in database " + to_text(db);
  }
  return text;
}

void report_types(const Census& census, Section& section) {
  for (const auto& [type, of_type] : census.unsupported.by_type()) {
    section.obstacle(
        "Cobnut lacks the type " + type + " of " + (census.has_seen_all ? "" : "at least ") +
        counted(static_cast<int64_t>(of_type.keys), "key") + ": " + examples_text(of_type) + ".");
  }
  if (census.unsupported.keys() > 0)
    section.note("Delete such keys, or start Cobnut with skip-unsupported-keys to leave them out.");
  if (!census.has_all_types) {
    section.not_checked("The types of some keys are unknown.");
  } else if (!census.has_seen_all) {
    section.not_checked(
        "A sample of " + counted(census.keys_seen, "key") + " among " +
        Cell::count(census.keys()).text +
        " cannot show a rare key of an unsupported type. --full-scan looks at all.");
  } else if (census.keys_seen == 0) {
    section.fine("There are no keys.");
  } else if (census.unsupported.keys() == 0) {
    section.fine("Cobnut has the type of each key. The check has seen " +
                 counted(census.keys_seen, "key") + ".");
  }
}

Table table_of(const std::vector<PrefixEstimate>& estimates, bool has_source_sizes) {
  const auto size = [](std::optional<double> bytes) {
    return bytes ? Cell::bytes(std::llround(*bytes)) : Cell("unknown");
  };
  Table table{"memory", {"prefix", "keys"}};
  if (has_source_sizes) table.columns.push_back("source");
  table.columns.insert(table.columns.end(), {"cobnut", "compressed"});
  for (const PrefixEstimate& estimate : estimates) {
    std::vector<Cell> row = {estimate.label, Cell::count(std::llround(estimate.keys))};
    if (has_source_sizes) row.push_back(size(estimate.bytes_there));
    row.insert(row.end(), {size(estimate.bytes_here), size(estimate.bytes_compressed)});
    table.rows.push_back(std::move(row));
  }
  return table;
}

std::string listed_keys(std::vector<std::string> keys) {
  for (std::string& key : keys) key = name_text(key);
  return listed(keys);
}

void report_warnings(const MemoryEstimate& estimate, Section& section) {
  if (!estimate.unreadable_keys.empty())
    section.obstacle("Cobnut cannot decode the value of " + listed_keys(estimate.unreadable_keys) +
                     ".");
  if (!estimate.prefixes.back().bytes_here)
    section.not_checked("The values of a prefix could not be read, so its memory is unknown.");
  std::vector<std::string> gone;
  for (const PrefixEstimate& prefix : estimate.prefixes) {
    if (prefix.is_gone) gone.push_back(prefix.label);
  }
  if (!gone.empty()) {
    section.note("The keys of " + listed_keys(gone) +
                 " were gone before they were read. They count with their size in the source.");
  }
  if (!estimate.doubtful_keys.empty()) {
    section.not_checked("The memory of " + listed_keys(estimate.doubtful_keys) +
                        " is a rough guess, since the elements that were read may be unlike the "
                        "others. Check a dump file.");
  }
}

// `masters` is empty for a dump.
Status report_memory(const Census& census, ValueReader& reader, std::span<KeyNode> masters,
                     Section& section) {
  if (census.sample.keys().empty()) return Ok{};
  Result<MemoryEstimate> estimate = estimate_memory(census, reader);
  RETURN_IF_ERROR(estimate);
  report_warnings(*estimate, section);
  section.tables.push_back(table_of(estimate->prefixes, census.has_all_sizes));
  for (size_t i = 0; i < masters.size(); i++) {
    const MasterData data{census.masters[i], estimate->bytes_by_master[i], estimate->expiry_times};
    compare_with_maxmemory(masters[i].node(), data, section);
  }
  return Ok{};
}

// -- servers

void report_refusals(const KeyNode& master, Section& section) {
  const std::map<std::string, std::string> losses = {
      {"SCAN", "Keys other than those that RANDOMKEY returns"},
      {"TYPE", "The types of keys"},
      {"MEMORY USAGE", "The memory in the source, and whether huge keys are missed"},
      {"DUMP", "The serialized values, which were measured by their elements instead"},
      {"XINFO GROUPS", "The memory of pending entries and consumers"},
      {"XINFO CONSUMERS", "The memory of consumers"},
      {"XPENDING", "The memory of pending entries"},
      {"XREVRANGE", "Whether the head of a stream is like its other entries"},
      {"HPTTL", "The memory of the TTLs of fields"},
      {"PTTL", "The memory of TTLs"}};
  for (const auto& [command, error] : master.refused()) {
    const auto loss = losses.find(command);
    section.refused(loss != losses.end() ? loss->second : "A part of the keys", command, error);
  }
}

Status check_servers(Source& source, const CheckFlags& flags, Section& section) {
  std::vector<KeyNode> masters;
  masters.reserve(source.masters.size());
  for (Node& node : source.masters) masters.emplace_back(node);
  Census census;
  RETURN_IF_ERROR(take_server_census(masters, flags, census, section));
  report_types(census, section);
  ServerValues values(masters, section);
  if (!census.sample.keys().empty()) RETURN_IF_ERROR(values.avoid_touching());
  RETURN_IF_ERROR(report_memory(census, values, masters, section));
  if (values.touched_keys() > 0) {
    section.note("The server has no CLIENT NO-TOUCH for this user, so " +
                 counted(values.touched_keys(), "key") + " now count as recently used.");
  }
  for (KeyNode& master : masters) {
    report_refusals(master, section);
    RETURN_IF_ERROR(master.select_first_database());
  }
  return Ok{};
}

// -- a dump

Status check_dump_file(Source& source, Section& section) {
  Census census;
  DumpKeys dump;
  Result<rdb::FileInfo> file = dump.take_census(source.dump_path, census);
  RETURN_IF_ERROR(file);
  report_types(census, section);
  source.dump_libraries = std::move(file->libraries);
  if (const int64_t needed = census.databases.empty() ? 0 : census.databases.back().db + 1;
      needed > census.options.databases)
    section.note(formatted("Set the option databases to at least {}.", needed));
  if (file->used_memory > 0) {
    section.note("The server that wrote the file used " +
                 Cell::bytes(static_cast<int64_t>(file->used_memory)).text + ".");
  }
  return report_memory(census, dump, {}, section);
}

}  // namespace

Status check_keys(Source& source, const CheckFlags& flags, Report& report) {
  Section& section = report.section("Keys");
  if (!source.is_file()) return check_servers(source, flags, section);
  const Status checked = check_dump_file(source, section);
  if (!checked.ok()) return Error{printable(source.dump_path) + ": " + checked.error()};
  return Ok{};
}

}  // namespace cobnut::cli::check
