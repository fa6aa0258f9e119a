// Reads the append-only files of redis-server and valkey-server, so that a server which takes their
// place has their keys: `appendonlydir/` with its manifest (Redis 7), or one appendonly.aof, which
// may begin with an RDB file (Redis 4 to 6). The files stay as they are.
#pragma once

#include <string>

#include "base/result.h"
#include "server_state/server.h"

namespace cobnut {

struct AofImportOptions {
  std::string directory = "appendonlydir";  // options appenddirname and appendfilename
  std::string name = "appendonly.aof";
  bool cuts_torn_end = true;  // else that is an error (option aof-load-truncated)
};

// False: there are no such files in `directory`. The main thread calls it while the loops answer
// -LOADING.
Result<bool> import_aof(Server& server, const std::string& directory,
                        const AofImportOptions& how = {});

}  // namespace cobnut
