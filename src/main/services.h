// The services that run beside the loops, and how they follow a change of the options.
#pragma once

#include <memory>
#include <optional>

#include "archive/archive_switch.h"
#include "cluster/key_migration/key_migrator.h"
#include "cluster/runtime/bus_thread.h"
#include "executor/tier/tier_collector.h"
#include "http/http_port.h"
#include "net/acceptor.h"
#include "net/master_port/master_port.h"
#include "net/tls_reloader.h"
#include "persist/aof/aof_manager.h"
#include "persist/change_feed.h"
#include "persist/snapshot/dump_saver.h"
#include "replication/replicator.h"
#include "sentinel/sentinel_port.h"
#include "server_state/server.h"

namespace cobnut {

struct Services {
  explicit Services(Server& server)
      : tls(server.tls),
        saver(server),
        feed(server),
        keeper(server, feed),
        archiver(server, keeper, feed),
        replicator(server, feed, saver),
        migrator(server),
        sentinel(server),
        http(server) {
    if (server.tier != nullptr) tier_collector.emplace(server);
  }

  std::optional<TierCollector> tier_collector;
  TlsReloader tls;
  DumpSaver saver;
  aof::ChangeFeed feed;
  aof::AofManager keeper;
  archive::ArchiveSwitch archiver;
  replication::Replicator replicator;
  KeyMigrator migrator;
  std::unique_ptr<cluster::BusThread> bus;  // nullptr unless there is a cluster or a failover group
  // The threads of these two read the bus's FailoverGroup, so they end before it is freed.
  std::unique_ptr<master_port::MasterPort> master_port;  // nullptr: there is none
  sentinel::SentinelPort sentinel;
  http::HttpPort http;
};

// What CONFIG SET asks of the process (Server::apply).
Status apply_options(const Options& before, const Options& after, Acceptor& acceptor,
                     Services& services, size_t threads);

}  // namespace cobnut
