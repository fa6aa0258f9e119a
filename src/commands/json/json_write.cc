#include "commands/json/json_write.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include "base/format.h"
#include "command_api/arguments.h"
#include "commands/module_types.h"
#include "types/json/change.h"
#include "types/json/path/path.h"
#include "types/json/print.h"
#include "types/json/writer.h"

namespace cobnut {
namespace {

using JsonRecords = std::pmr::vector<std::pmr::vector<Bytes>>;
using EditKind = json::Edit::Kind;

// valkey-json takes / and ~ in a name for the syntax of a JSON pointer.
bool append_name(std::string& path, Bytes name) {
  path.append("[\"").append(name).append("\"]");
  return !name.empty() && !json::needs_escapes(name) && name.find_first_of("/~") == Bytes::npos;
}

// False: a name cannot stand in a record.
bool append_path(std::string& path, const json::Location& location) {
  if (location.parent == nullptr) {
    path = "$";
    return true;
  }
  if (!append_path(path, *location.parent)) return false;
  if (location.parent->value.is(json::Kind::kObject)) return append_name(path, location.name());
  path += "[" + std::to_string(location.index) + "]";
  return true;
}

bool append_path(std::string& path, const json::Change& change, const json::Edit& edit) {
  if (edit.container == nullptr) {
    path = "$";
    return true;
  }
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
  json::each_in_run(edit.new_values(), false, [&](const json::Child& each) {
    add(text_of(each.value));
    return true;
  });
}

// The records of a change to a document. Each names one place by names and by indexes from the
// front, and uses a command on which Redis, Valkey and Cobnut agree. So none depends on the path
// engine or on the make of a replica.
//
// None: the whole document is to be recorded, since that is shorter, or a name needs escapes.
// REQUIRES: the change is not applied yet.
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

}  // namespace

bool may_store_document(JsonCall& call, const Key& key, size_t bytes) {
  // With other shared names, a replica may need more bytes than its master.
  const size_t bytes_max = call.cx.client.replays
                               ? json::kTextPerPackedByte * json::kDocumentBytesMax
                               : json::kDocumentBytesMax;
  if (bytes > bytes_max)
    call.refuse(formatted("ERR the document would take more than {} bytes", bytes_max));
  return !call.failed() && may_store_module_value(call.cx, key, bytes);
}

bool may_apply(JsonCall& call, const Key& key, const json::Change& change) {
  if (change.depth() > call.depth_max())
    call.refuse(formatted("ERR recursion limit exceeded: a document nests at most {} deep",
                          call.depth_max()));
  if (call.failed() || !change.grows()) return !call.failed();
  // A path with many matches multiplies a value. It is copied through growing buffers into leaves.
  return may_store_document(call, key, change.size()) &&
         call.reserve(3 * change.growth(), change.growth());
}

void JsonWrite::each_match(json::MatchVisitor visit, json::Keep keep) {
  root ? json::each_match(path, root, call_, keep, visit) : call_.refuse(err::kJsonNoKey);
}

// The records are made first, since they name places of the old document. Redis would remove a key
// whose root a JSON.DEL empties, so that outcome is recorded whole.
bool JsonWrite::commit(Event event) {
  if (!may_apply(call_, key_, change)) return false;
  if (change.edits().empty()) {
    call_.refuse_names_operator(path, path_text_, root);
    return !call_.failed();
  }
  if (!wants_records()) return apply(event);
  if (change.empties_root()) {
    if (!apply(event)) return false;
    record_whole();
    return true;
  }
  if (has_plain_args && path.is_plain) {
    if (!apply(event)) return false;
    record_verbatim();
    return true;
  }
  const JsonRecords records = records_of(change, key_.bytes, call_);
  if (records.empty() && !call_.reserve(0, json::estimate_text_size(root))) return false;
  if (!apply(event)) return false;
  if (records.empty()) record_whole();
  for (const auto& argv : records) call_.cx.keys.effects()->write(call_.cx.keys, key_, argv);
  return true;
}

bool JsonWrite::put(Bytes document, Event event) {
  if (!may_store_document(call_, key_, document.size()) || !store(document, event)) return false;
  if (wants_records()) has_plain_args ? record_verbatim() : record_whole();
  return true;
}

void JsonWrite::remove_key() { call_.cx.keys.remove(key_, found_, Event::kJsonDel); }

bool JsonWrite::apply(Event event) {
  Keys& keys = call_.cx.keys;
  json::Buffer flat;
  if (!change.apply(static_cast<json::Document*>(found_->collection()), flat))
    return flat.failed() ? written(call_.cx, WriteResult::kNoMemory) : store(flat.bytes(), event);
  if (root.is_branch() && root.whole_size() < json::kPackedBytesMax / 2) {
    json::write_flat(flat, root);
    Found found = found_;  // without memory it stays a Document
    if (!flat.failed())
      keys.at(key_).reform(
          keys.db(), key_, found,
          {.type = Type::kJson, .encoding = Encoding::kModule, .bytes = flat.bytes()});
  }
  keys.at(key_).committed(keys.db(), key_, event);
  return true;
}

bool JsonWrite::store(Bytes document, Event event) {
  Keys& keys = call_.cx.keys;
  CollectionHeap& heap = keys.at(key_).heap();
  const Value value = json::value_of(document, heap, event == Event::kJsonStrappend);
  if (written(call_.cx, keys.put(key_, found_, value, Keyspace::kKeepExpiry, event))) return true;
  if (value.collection != nullptr) heap.discard(value.collection);
  return false;
}

bool JsonWrite::wants_records() const {
  const Effects* const effects = call_.cx.keys.effects();
  return effects != nullptr && effects->wants_records();
}

void JsonWrite::record_verbatim() {
  const std::span<const Bytes> request = call_.args.argv();
  std::pmr::vector<Bytes> argv(request.begin(), request.end(), call_.memory());
  argv[0] = call_.cx.spec.name;  // the administrator may have renamed it
  call_.cx.keys.effects()->write(call_.cx.keys, key_, argv);
}

void JsonWrite::record_whole() {
  Keys& keys = call_.cx.keys;
  const std::string text = json::text_of(json::root_of(*keys.peek(key_).entry));
  keys.effects()->write(keys, key_, {"JSON.SET", key_.bytes, "$", text});
}

// ---- results

json::Node JsonResults::add_integer(json::Integer number) {
  char* const packed = call_.allocate(json::kScalarRoom);
  json::put_integer(packed, number);
  add(json::Node(packed));
  return last_;
}

json::Node JsonResults::add_double(double number) {
  char* const packed = call_.allocate(json::kScalarRoom);
  json::put_double(packed, number);
  add(json::Node(packed));
  return last_;
}

void JsonResults::reply_all(JsonFormat format) {
  call_.cx.reply.array(values_.size());
  for (const json::Node value : values_) call_.reply_value(value, format);
}

void JsonResults::reply(const json::Path& path, Bytes error) {
  if (!path.is_legacy) return reply_all(JsonFormat::kExpand);
  last_ ? call_.reply_value(last_, JsonFormat::kExpand) : call_.refuse(error);
}

}  // namespace cobnut
