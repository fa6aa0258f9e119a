#include "persist/aof/replay/log_reload.h"

#include <functional>

#include "base/log.h"
#include "base/numbers.h"
#include "keyspace/scopes.h"
#include "persist/aof/replay/log_applier.h"
#include "persist/snapshot/dump_file.h"

namespace cobnut::aof {
namespace {

Status for_files(LogReader& reader, const std::function<Status(const CheckedFile&)>& f) {
  for (;;) {
    auto file = reader.next();
    if (!file.ok()) return Error{file.error()};
    if (*file == nullptr) return Ok{};
    if (Status done = f(**file); !done.ok()) return done;
  }
}

}  // namespace

Status reload_log(Server& server, const std::string& directory, const ReadOptions& how) {
  auto checked = LogReader::open(directory, how);
  if (!checked.ok()) return Error{checked.error()};
  if ((*checked)->files().empty()) return Error{"no data log in " + directory + " holds all keys"};
  Status sound = for_files(**checked, [](const CheckedFile&) { return Status(Ok{}); });
  if (!sound.ok()) return sound;
  for (const std::string& note : (*checked)->notes()) log::warning("log", "%s", note.c_str());

  auto reader = LogReader::open(directory, how);
  if (!reader.ok()) return Error{reader.error()};
  if (server.replication.replication != nullptr) server.replication.replication->forget_history();
  ChangePermit permit;  // the caller tells the listeners of the whole load
  for (Shard* shard : server.shards) permit.add(shard->keyspace);
  drop_everything(server);
  // A record that cannot be applied costs its own change, and not the keys that follow.
  LogApplier applier(server, **reader, true, 0, server.shards.size());
  applier.begin();
  Status applied = for_files(**reader, [&](const CheckedFile& file) {
    return applier.apply(SortedFile(file, server.shards));
  });
  applier.end();
  server.compression.end_loading();
  if (!applied.ok() || applier.failures() == 0) return applied;
  return Error{to_text(static_cast<int64_t>(applier.failures())) +
               " records of the data log could not be applied"};
}

}  // namespace cobnut::aof
