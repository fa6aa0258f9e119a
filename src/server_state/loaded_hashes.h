// Files have all field names, so a server that loads one learns its layouts anew, and the first
// rows of each table keep their own names. The background walk would shrink them only after a full
// server has evicted keys for them, or refused writes.
#pragma once

namespace cobnut {

struct Server;

// Repacks the hashes at once, if the data exceed maxmemory or the limit of a map.
// REQUIRES: loading has ended, and all shards are held.
void shrink_loaded_hashes(Server& server);

}  // namespace cobnut
