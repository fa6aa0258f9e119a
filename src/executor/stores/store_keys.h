// What a command does with a key, as far as a store has to know. Pure, except that it may look at
// the source of a COPY.
#pragma once

#include <string>
#include <vector>

#include "command/introspection.h"
#include "command/request.h"
#include "process/stores.h"

namespace cobnut {

struct KeyAccess {
  int db;
  Key key;
  bool needs_row;  // the outcome depends on whether the key exists, or on its value
  bool writes;
};

// Whether the command's changes are a client's, and so reach the store (rule O1).
bool speaks_for_client(const CommandSpec& spec);
bool deletes_rows(const CommandSpec& spec);
// Whether it changes the rows of its keys also if it changes nothing in memory: DEL, and a SET
// whose time has passed.
bool replaces_rows(const CommandSpec& spec, const Args& args);
// The fields of a hash that it sets or deletes.
std::vector<Bytes> fields_written_by(const CommandSpec& spec, const Args& args);

// Calls f(const KeyAccess&) for each key that the command names, in database `db`.
void for_each_access(const CommandSpec& spec, const Args& args, int db,
                     const std::function<void(const KeyAccess&)>& f);

// Why a store that writes cannot follow this command, which writes to its key; empty: it can.
std::string refusal_by_store(const Stores& stores, const Store& store, const CommandSpec& spec,
                             const Args& args, const KeyAccess& access, Keys& keys);

}  // namespace cobnut
