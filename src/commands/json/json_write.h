// A write to the document of one key. The command adds edits to `change`, and commit() checks the
// limits, stores the outcome and records it. A write that is refused changes nothing.
//
// A JSON command writes its records itself. Its row still sets `record`, so that a key that the
// command removes is always recorded as DEL.
#pragma once

#include <cstdint>
#include <vector>

#include "command_api/changes/effects.h"
#include "commands/json/json_call.h"
#include "types/json/change.h"

namespace cobnut {

class JsonWrite {
 public:
  // With `path_text`, a commit() without edits calls JsonCall::refuse_names_operator().
  JsonWrite(JsonCall& call, const Key& key, const json::Path& its_path, Bytes path_text = {})
      : call_(call),
        key_(key),
        path_text_(path_text),
        found_(call.cx.keys.edit(key)),
        path(its_path),
        root(call.root_of(found_.entry)),
        change(root, call.naming(key), call) {}
  explicit JsonWrite(JsonCall& call, size_t path_index = 2)
      : JsonWrite(call, call.args.key(), call.path(path_index), call.path_text(path_index)) {}

  // It ends when the call fails, which it does for an absent key.
  void each_match(json::MatchVisitor visit, json::Keep keep = json::Keep::kDistinct);

  // These return false if the call has failed, or an error is replied.
  bool commit(Event event);
  bool put(Bytes document, Event event);  // in place of commit(): all of it, also of a new key
  void remove_key();

 private:
  bool store(Bytes document, Event event);
  bool apply(Event event);
  bool wants_records() const;
  void record_verbatim();
  void record_whole();

  JsonCall& call_;
  const Key key_;
  const Bytes path_text_;
  const Found found_;

 public:
  const json::Path path;
  const json::Node root;  // invalid after a change
  json::Change change;
  // The request means the same to Redis, Valkey and every Cobnut, if its path is plain.
  bool has_plain_args = false;
};

// The limits alone. False: as for commit().
bool may_store_document(JsonCall& call, const Key& key, size_t bytes);
bool may_apply(JsonCall& call, const Key& key, const json::Change& change);

// What a write has made of each match. A match of another kind has no value.
class JsonResults {
 public:
  explicit JsonResults(JsonCall& call) : call_(call), values_(call.memory()) {}

  void add(json::Node value = {}) { values_.push_back(value), last_ = value ? value : last_; }
  json::Node add_integer(json::Integer number);
  json::Node add_double(double number);
  json::Node last() const { return last_; }
  std::span<const json::Node> all() const { return values_; }

  void reply_all(JsonFormat format);
  // A legacy path gets only the last value, or else the error.
  void reply(const json::Path& path, Bytes error);

 private:
  JsonCall& call_;
  json::Nodes values_;
  json::Node last_;
};

// The reply of a write tells whether its filter has matched. So it needs the permission to read.
// `kOfRow`: the bits of the row's key flags.
template <uint32_t kOfRow>
KeyFlags reads_if_filtered(const Args& args) {
  return args.size() > 2 && json::has_filter(args[2]) ? kOfRow | KeyFlags::kAccess : 0;
}
constexpr KeyFlags kJsonUpdates{"RW update"}, kJsonDeletes{"RW delete"},
    kJsonInserts{"RW insert", KeyFlags::kIfExists};

}  // namespace cobnut
