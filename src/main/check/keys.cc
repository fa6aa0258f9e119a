#include "main/check/keys.h"

#include <cmath>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "main/check/keys/dump_keys.h"
#include "main/check/keys/estimate.h"
#include "main/check/keys/server_census.h"
#include "main/check/keys/server_values.h"
#include "script/script_running.h"

namespace cobnut::check {
namespace {

std::string keys_text(int64_t count) {
  return Cell::count(count).text + (count == 1 ? " key" : " keys");
}

std::string examples_text(const rdb::UnsupportedKeys::OfType& of_type) {
  constexpr size_t kNameBytesShown = 60;
  std::string text;
  for (const auto& [db, key] : of_type.examples) {
    text += (text.empty() ? "" : ", ") + quoted_word(Bytes(key).substr(0, kNameBytesShown));
    if (key.size() > kNameBytesShown) text += "...";
    if (db != 0) text += " in database " + to_text(db);
  }
  return text;
}

void report_types(const Census& census, Section& section) {
  for (const auto& [type, of_type] : census.unsupported.by_type()) {
    section.obstacle(
        "Cobnut lacks the type " + type + " of " + (census.has_seen_all ? "" : "at least ") +
        keys_text(static_cast<int64_t>(of_type.keys)) + ": " + examples_text(of_type) + ".");
  }
  if (census.unsupported.keys() > 0)
    section.note("Delete such keys, or start Cobnut with skip-unsupported-keys to leave them out.");
  if (!census.has_all_types) {
    section.not_checked("The types of some keys are unknown.");
  } else if (!census.has_seen_all) {
    section.not_checked(
        "A sample of " + keys_text(census.keys_seen) + " among " + Cell::count(census.keys()).text +
        " cannot show a rare key of an unsupported type. --full-scan looks at all.");
  } else if (census.keys_seen == 0) {
    section.fine("There are no keys.");
  } else if (census.unsupported.keys() == 0) {
    section.fine("Cobnut has the type of each key. The check has seen " +
                 keys_text(census.keys_seen) + ".");
  }
}

std::vector<Cell> row_of(const PrefixEstimate& estimate, bool has_source_sizes) {
  const auto size = [](std::optional<double> bytes) {
    return bytes ? Cell::bytes(std::llround(*bytes)) : Cell("unknown");
  };
  return {estimate.label, Cell::count(std::llround(estimate.keys)),
          size(has_source_sizes ? std::optional(estimate.bytes_there) : std::nullopt),
          size(estimate.bytes_here), size(estimate.bytes_compressed)};
}

PrefixEstimate total_of(const std::vector<PrefixEstimate>& estimates) {
  const auto add = [](std::optional<double>& sum, std::optional<double> bytes) {
    sum = sum && bytes ? std::optional(*sum + *bytes) : std::nullopt;
  };
  PrefixEstimate total{.label = "(total)", .bytes_here = 0, .bytes_compressed = 0};
  for (const PrefixEstimate& estimate : estimates) {
    total.keys += estimate.keys;
    total.bytes_there += estimate.bytes_there;
    add(total.bytes_here, estimate.bytes_here);
    add(total.bytes_compressed, estimate.bytes_compressed);
  }
  return total;
}

Status report_memory(const Census& census, ValueReader& reader, Section& section) {
  if (census.sample.keys().empty()) return Ok{};
  Result<std::vector<PrefixEstimate>> estimates = estimate_memory(census, reader);
  RETURN_IF_ERROR(estimates);
  estimates->push_back(total_of(*estimates));
  if (!estimates->back().bytes_here)
    section.not_checked("The values of a prefix could not be read, so its memory is unknown.");
  Table& table = section.tables.emplace_back(
      Table{"memory", {"prefix", "keys", "source", "cobnut", "compressed"}});
  for (const PrefixEstimate& estimate : *estimates)
    table.rows.push_back(row_of(estimate, census.has_all_sizes));
  return Ok{};
}

// -- servers

void report_refusals(const KeyNode& master, Section& section) {
  for (const auto& [command, error] : master.refused()) {
    std::string what = "A part of the keys";
    if (command == "SCAN") what = "Keys other than those that RANDOMKEY returns";
    if (command == "TYPE") what = "The types of keys";
    if (command == "MEMORY USAGE")
      what = "The memory in the source, and whether huge keys are missed";
    if (command == "DUMP") what = "The serialized values, so they are measured by their elements";
    if (command == "PTTL") what = "The memory of TTLs";
    section.refused(what, command, error);
  }
}

Status check_servers(Source& source, const CheckFlags& flags, Section& section) {
  std::vector<KeyNode> masters;
  for (Node& node : source.masters) masters.emplace_back(node);
  Census census;
  RETURN_IF_ERROR(take_server_census(masters, flags, census, section));
  report_types(census, section);
  ServerValues values(masters, section);
  if (!census.sample.keys().empty()) RETURN_IF_ERROR(values.avoid_touching());
  RETURN_IF_ERROR(report_memory(census, values, section));
  if (values.touched_keys() > 0) {
    section.note("The server has no CLIENT NO-TOUCH for this user, so " +
                 keys_text(values.touched_keys()) + " now count as recently used.");
  }
  for (KeyNode& master : masters) {
    report_refusals(master, section);
    RETURN_IF_ERROR(master.select_first_database());
  }
  return Ok{};
}

// -- a dump

void report_libraries(const rdb::FileInfo& file, Section& section) {
  size_t loaded = 0;
  for (const std::string& code : file.libraries) {
    const Result<Library> library = open_library(code, false);
    loaded += library.ok();
    if (!library.ok()) section.obstacle("A library of functions does not load: " + library.error());
  }
  if (loaded > 0) section.fine("Libraries of functions that load: " + std::to_string(loaded) + ".");
}

Status check_dump_file(const std::string& path, Section& section) {
  Census census;
  DumpKeys dump;
  Result<rdb::FileInfo> file = dump.take_census(path, census);
  RETURN_IF_ERROR(file);
  report_types(census, section);
  report_libraries(*file, section);
  if (const int64_t needed = census.databases.empty() ? 0 : census.databases.back().db + 1;
      needed > census.options.databases)
    section.note("Set the option databases to at least " + to_text(needed) + ".");
  if (file->used_memory > 0) {
    section.note("The server that wrote the file used " +
                 Cell::bytes(static_cast<int64_t>(file->used_memory)).text +
                 ". The file does not say for which keys.");
  }
  return report_memory(census, dump, section);
}

}  // namespace

Status check_keys(Source& source, const CheckFlags& flags, Report& report) {
  Section& section = report.section("Keys");
  if (!source.is_file()) return check_servers(source, flags, section);
  const Status checked = check_dump_file(source.dump_path, section);
  if (!checked.ok()) return Error{printable(source.dump_path) + ": " + checked.error()};
  return Ok{};
}

}  // namespace cobnut::check
