// Removes a key that no client's request names: its slot has left, or MIGRATE has copied it. A save
// that runs, the AOF and replicas learn of it as of a DEL.
#pragma once

#include "base/hash.h"

namespace cobnut {

struct CommandSpec;
class Effects;
struct Server;

enum class Notifies : bool { kNo, kYes };  // subscribers of keyspace events

// REQUIRES: the key's shard is held, and `effects` records its changes (nullptr: nobody listens).
void remove_key(Server& server, int db, const Key& key, Effects* effects, Notifies notifies);

// A DEL of one key that replies nothing, whatever rename-command says.
const CommandSpec& removal_row();

}  // namespace cobnut
