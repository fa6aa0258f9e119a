#include "executor/locks/route.h"

#include "base/assert.h"
#include "clients/session.h"
#include "executor/admission/request_keys.h"

namespace cobnut {
namespace {

void mark_shards(const Server& server, const Request& request, bool is_inner, ShardSet& wanted);

void mark_queued_shards(const Server& server, Session& session, ShardSet& wanted) {
  if (session.transaction == nullptr) return;
  for (const Transaction::Queued& queued : session.transaction->queued()) {
    mark_shards(server, {&session, queued.spec, queued.args}, true, wanted);
    // These take their shards by themselves, which they can't do inside EXEC.
    if (queued.spec->flags & (kClusterAdmin | kSearches)) wanted.add_all();
  }
  for (const Transaction::Watched& watched : session.transaction->watched())
    wanted.add(watched.position);
}

void mark_shards(const Server& server, const Request& request, bool is_inner, ShardSet& wanted) {
  switch (request.spec->route) {
    case Route::kLoop:
      return;
    case Route::kAll:
      wanted.add_all();
      return;
    case Route::kCustom:
      if (request.spec->shards == nullptr)
        return for_each_key(*request.spec, request.args, [&](Key k) { wanted.add(k.position); });
      request.spec->shards(server, request.args, wanted);
      if (request.spec->useful_shards != nullptr)
        request.spec->useful_shards(server, request.session->client.db, is_inner, request.args,
                                    wanted);
      return;
    case Route::kQueued:
      return mark_queued_shards(server, *request.session, wanted);
    case Route::kKeys:
      for (size_t i = 0; i < request.args.key_count(); i++)
        wanted.add(request.args.key(i).position);
  }
}

}  // namespace

WantedShards::WantedShards(const Server& server) : server_(server), set_(server.shards) {
  shards_.reserve(server.shards.size());
}

std::span<Shard* const> WantedShards::of(const Request& request) {
  DEBUG_ASSERT(routable(request.spec, request.args.argv()));
  return find(request, false);
}

std::span<Shard* const> WantedShards::in_script(const Request& request) {
  return find(request, true);
}

std::span<Shard* const> WantedShards::find(const Request& request, bool is_inner) {
  shards_.clear();
  set_.clear();
  mark_shards(server_, request, is_inner, set_);
  set_.each([this](Shard& shard) { shards_.push_back(&shard); });
  return shards_;
}

}  // namespace cobnut
