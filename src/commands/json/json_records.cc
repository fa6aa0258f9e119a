#include "commands/json/json_records.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "types/json/path/path.h"
#include "types/json/print.h"

namespace cobnut {
namespace {

using EditKind = json::Edit::Kind;

// valkey-json takes / and ~ in a name for the syntax of a JSON pointer.
bool append_name(std::string& path, Bytes name) {
  path.append("[\"").append(name).append("\"]");
  return !name.empty() && !json::needs_escapes(name) && name.find_first_of("/~") == Bytes::npos;
}

// False: a name cannot stand in a record.
bool append_path(std::string& path, const json::Location& location) {
  if (location.parent == nullptr) return path = "$", true;
  if (!append_path(path, *location.parent)) return false;
  if (location.parent->value.is(json::Kind::kObject)) return append_name(path, location.name());
  path += "[" + std::to_string(location.index) + "]";
  return true;
}

bool append_path(std::string& path, const json::Change& change, const json::Edit& edit) {
  if (edit.container == nullptr) return path = "$", true;
  if (!edit.adds() && edit.kind != EditKind::kTrim)
    return append_path(path, edit.container->below(edit.child()));
  return append_path(path, *edit.container) &&
         (edit.kind != EditKind::kAdd || append_name(path, change.added_name(edit)));
}

// An edit may move or remove the places below it, and those beside it. So the deepest containers
// come first. In each, values change before any of them moves, and removals go from the back. New
// members keep their order.
auto turn_of(const json::Edit* edit) {
  const uint32_t depth = edit->container == nullptr ? 0 : edit->container->depth + 1;
  const bool is_removal = edit->kind == EditKind::kRemove;
  return std::tuple(~depth, is_removal, edit->adds() || edit->kind == EditKind::kTrim,
                    is_removal ? ~edit->index : 0, edit);
}

// Adds the name of the command and what follows its path.
void complete(std::pmr::vector<Bytes>& argv, const json::Edit& edit, json::Work& work) {
  constexpr Bytes kCommands[] = {"JSON.SET", "JSON.ARRINSERT", "JSON.DEL",
                                 "JSON.SET", "JSON.STRAPPEND", "JSON.ARRTRIM"};
  const auto add = [&](const std::string& arg) { argv.push_back(work.keep(arg)); };
  argv[0] = kCommands[static_cast<size_t>(edit.kind)];
  if (edit.kind == EditKind::kInsert && edit.index == edit.container->value.count()) {
    argv[0] = "JSON.ARRAPPEND";
  } else if (edit.kind == EditKind::kInsert || edit.kind == EditKind::kTrim) {
    add(std::to_string(edit.index));
  }
  if (edit.kind == EditKind::kTrim) add(std::to_string(edit.index + edit.count - 1));
  json::each_in_run(edit.new_values(), false,
                    [&](const json::Child& each) { return add(text_of(each.value)), true; });
}

}  // namespace

JsonRecords records_of(const json::Change& change, Bytes key, json::Work& work) {
  constexpr size_t kFramingBytes = 32;
  if (change.edit_count() > 1 + change.size() / kFramingBytes) return {};
  std::pmr::vector<const json::Edit*> edits(work.memory());
  for (const json::Edit& edit : change.edits()) edits.push_back(&edit);
  std::ranges::sort(edits, {}, turn_of);
  JsonRecords records(work.memory());
  size_t bytes = 0;
  for (std::string path; const json::Edit* edit : edits) {
    if (bytes > change.size() || !append_path(path, change, *edit)) return {};
    if (path.size() > json::kPathBytesMax) return {};
    complete(records.emplace_back() = {{}, key, work.keep(path)}, *edit, work);
    bytes += kFramingBytes + key.size() + path.size() + edit->new_values().size();
  }
  return records;
}

}  // namespace cobnut
