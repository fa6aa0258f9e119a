#include "script/library_data.h"

#include "rdb/file_reader.h"
#include "rdb/file_writer.h"
#include "script/function_store.h"
#include "script/script_running.h"

namespace cobnut {

std::vector<std::string> library_codes() {
  std::vector<std::string> codes;
  for (const auto& [name, library] : function_store().all()) codes.push_back(library->code);
  return codes;
}

SideData::Next LibraryData::records(size_t, const std::string&, std::string& to) const {
  for (const auto& [name, library] : function_store().all()) {
    const Bytes argv[] = {"FUNCTION", "LOAD", "REPLACE", library->code};
    append(to, argv);
  }
  return std::nullopt;
}

Status LibraryData::apply(std::span<const Bytes> argv, Effects* effects) {
  const bool replaces = argv.size() == 4 && argv[2] == "REPLACE";
  if ((argv.size() != 3 && !replaces) || argv[1] != "LOAD")
    return Error{"a record of a library is malformed"};
  Result<Library> library = open_library(argv.back(), true);
  RETURN_IF_ERROR(library);
  Status added = function_store().add(std::move(*library), replaces);
  if (added.ok()) write(effects, argv);
  return added;
}

void LibraryData::clear(Effects* effects) {
  function_store().flush();
  const Bytes argv[] = {"FUNCTION", "FLUSH"};
  write(effects, argv);
}

bool LibraryData::empty() const { return function_store().all().empty(); }

void LibraryData::save(Bytes records, rdb::FileWriter& file) const {
  const Status saved = for_each_record(records, [&](std::span<const Bytes> argv) {
    file.add_library(argv.back());
    return Ok{};
  });
  ASSERT(saved.ok());
}

Status LibraryData::load(const rdb::FileInfo& file, bool replaces) {
  for (const std::string& code : file.libraries) {
    std::vector<Bytes> argv = {"FUNCTION", "LOAD", code};
    if (replaces) argv.insert(argv.end() - 1, "REPLACE");
    RETURN_IF_ERROR(apply(argv, nullptr));
  }
  return Ok{};
}

}  // namespace cobnut
