// Removes a key without a client's request, because its slot has moved away or MIGRATE has copied
// it. A running save, the AOF and replicas see the removal as a DEL.
#pragma once

#include <cstddef>
#include <functional>

#include "base/hash.h"

namespace cobnut {

struct CommandSpec;
class Effects;
struct Server;
struct Shard;

enum class Notifies : bool { kNo, kYes };  // whether a keyspace notification is sent

// Removes the key if it exists.
// REQUIRES: the key's shard is held, and `effects` records its changes. `effects` is nullptr if
// changes are not being recorded.
void remove_key(Server& server, int db, const Key& key, Effects* effects, Notifies notifies);

// Removes the keys of database 0 that `goes` names, as eviction does, and returns how many.
// REQUIRES: the shard is held.
size_t drop_keys_if(Shard& shard, const std::function<bool(Bytes key)>& goes);

// Returns the CommandSpec of an internal single-key DEL that writes no reply. rename-command does
// not affect it.
const CommandSpec& removal_row();

}  // namespace cobnut
