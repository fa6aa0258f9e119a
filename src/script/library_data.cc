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
    const Bytes words[] = {"FUNCTION", "LOAD", "REPLACE", library->code};
    append(to, words);
  }
  return std::nullopt;
}

Status LibraryData::apply(std::span<const Bytes> words, Effects* effects) {
  const bool replaces = words.size() == 4 && words[2] == "REPLACE";
  if ((words.size() != 3 && !replaces) || words[1] != "LOAD")
    return Error{"a record of a library is malformed"};
  Result<Library> library = open_library(words.back(), true);
  if (!library.ok()) return Error{library.error()};
  Status added = function_store().add(std::move(*library), replaces);
  if (added.ok()) write(effects, words);
  return added;
}

void LibraryData::clear(Effects* effects) {
  function_store().flush();
  const Bytes words[] = {"FUNCTION", "FLUSH"};
  write(effects, words);
}

bool LibraryData::empty() const { return function_store().all().empty(); }

void LibraryData::save(Bytes records, rdb::FileWriter& file) const {
  const Status saved = for_each_record(records, [&](std::span<const Bytes> words) {
    file.add_library(words.back());
    return Ok{};
  });
  ASSERT(saved.ok());
}

Status LibraryData::load(const rdb::FileFacts& file, bool replaces) {
  for (const std::string& code : file.libraries) {
    std::vector<Bytes> words = {"FUNCTION", "LOAD", code};
    if (replaces) words.insert(words.end() - 1, "REPLACE");
    if (Status loaded = apply(words, nullptr); !loaded.ok()) return loaded;
  }
  return Ok{};
}

}  // namespace cobnut
