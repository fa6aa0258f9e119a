// The start and the end of the process.
//
// run_server() starts in this order:
//
//   1  working directory, log, daemon: before there is any thread
//   2  shards and loops are built, and the sockets listen. So a second server on the same port
//      fails before it reads or writes any data
//   3  the loops run, and the HTTP port answers. Clients get -LOADING, or wait if the load is short
//   4  the main thread reads the data. The bus starts before that in a failover group, and after it
//      in a cluster. From then on clients are served
//   5  the main thread waits for signals, and looks after memory, saves and the log
//
// It ends in this order:
//
//   1  Shutdown::attempt() takes all shards, syncs the AOF and saves. If that fails, the server
//      goes on
//   2  the sockets stop listening, and all connections close: no command begins any more. The
//      cluster bus ends
//   3  the shards are free again, and the threads of saves, the archive and the compactor end
//   4  the loops finish all work that waits for shards, and only then does any of them end
//   5  the log's writer ends last, since it gets what they still had to say
#include "main/run_server.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <optional>
#include <thread>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/text.h"
#include "base/version.h"
#include "cluster/key_migration/slot_control.h"
#include "cluster/runtime/nodes_file.h"
#include "command_api/table.h"
#include "config/config_command.h"
#include "config/failover_options.h"
#include "config/implied.h"
#include "config/log_options.h"
#include "config/loop_count.h"
#include "config/secret_file.h"
#include "executor/locks/shard_guard.h"
#include "executor/stores/former_stores.h"
#include "io/block_signals.h"
#include "keyspace/hashes/shard_layouts.h"
#include "keyspace/maps/shard_maps.h"
#include "main/crash_report.h"
#include "main/daemon.h"
#include "main/data_directory.h"
#include "main/descriptors.h"
#include "main/map_digest_check.h"
#include "main/memory_trimmer.h"
#include "main/own_entry.h"
#include "main/prepare_shards.h"
#include "main/services.h"
#include "main/shutdown.h"
#include "main/signals.h"
#include "main/start_files.h"
#include "main/stop_command.h"
#include "memory/memory_limit.h"
#include "memory/process_memory.h"
#include "memory/size_classes.h"
#include "net/gathering/load_watch.h"
#include "net/loop_thread.h"
#include "persist/snapshot/warm_snapshot.h"
#include "script/function_store.h"
#include "script/script_running.h"
#include "script/script_store.h"
#include "server_state/client_dismissal.h"
#include "server_state/compression.h"
#include "server_state/flush_log.h"
#include "server_state/hot_keys/tracker.h"
#include "server_state/server.h"
#include "server_state/stores.h"
#include "settings/keeper.h"

namespace cobnut {
namespace {

// What a start builds around the Server. The threads of stores run by then, and use these parts.
// So they end before any part is freed, at whichever step the start fails (O22).
struct ServerParts {
  ~ServerParts() { stores.join(); }

  Stores& stores;
  std::vector<std::unique_ptr<LoopThread>> loops;
  std::optional<Acceptor> acceptor;
  std::optional<Services> services;
};

// Lowers maxclients if the limit of open files can't be raised far enough. That is a warning only
// if the operator has asked for more.
Status fit_descriptors(Options& options, size_t threads) {
  const int64_t room = room_for_clients(options, threads);
  if (room >= options.maxclients) return Ok{};
  if (room == 0) return too_few_descriptors(threads);
  log::at_level(
      options.is_written("maxclients") ? log::Level::kWarning : log::Level::kNotice, "server",
      "maxclients {} needs more file descriptors than the limit allows: maxclients is now "
      "{}; raise it with ulimit -n",
      options.maxclients, room);
  options.maxclients = room;
  return Ok{};
}

void explain_threads(const Options& options, size_t threads, size_t cpus) {
  if (threads < loop_count(options.threads, cpus, 0)) {
    log::info("server",
              "threads={} on {} CPUs, because maxmemory is small: set threads to have more",
              threads, cpus);
  }
  if (threads <= cpus) return;
  log::warning("server",
               "threads={} is more than the {} CPUs available: a thread that is preempted while it "
               "holds a lock stripe blocks the others",
               threads, cpus);
}

// A log collector then reads the output, often with stderr mixed in. It expects no plain text.
bool is_output_structured(const Options& options) {
  return options.logfile.empty() && log::is_structured();
}

void print_start(const Options& options, const Server& server, size_t threads) {
  const double mib = static_cast<double>(options.maxmemory) / (1 << 20);
  const std::string memory = mib > 0 ? formatted("{:.1f} MiB", mib) : "no limit";
  std::string where;
  if (options.port != 0 || options.tls_port != 0) {
    where = join(options.bind, " ");
    if (options.port != 0) where += " port " + std::to_string(options.port);
    if (options.tls_port != 0) where += " tls-port " + std::to_string(options.tls_port);
  }
  if (!options.unixsocket.empty()) where += (where.empty() ? "" : ", ") + options.unixsocket;
  if (is_output_structured(options)) {
    const std::string stats =
        std::string("Cobnut ") + kCobnutVersion + ", PID: " + std::to_string(getpid()) +
        ", listening: " + where + ", threads: " + std::to_string(threads) +
        ", lock stripes: " + std::to_string(server.shards.size()) + ", memory: " + memory;
    for (const char* text : {stats.c_str(), "Server initialized", "Ready to accept connections"})
      log::always(log::Level::kNotice, "server", text);
    return;
  }
  printf(
      "\n  Cobnut %s, speaking the Redis protocol (as Redis %s)\n\n"
      "  listening   %s\n"
      "  PID: %d\n"
      "  threads     %zu, with %zu lock stripes\n"
      "  memory      %s\n"
      "  to stop     Ctrl-C, or %s\n\n",
      kCobnutVersion, redis_version().c_str(), printable(where).c_str(), static_cast<int>(getpid()),
      threads, server.shards.size(), memory.c_str(), printable(stop_command(options)).c_str());
  printf("Server initialized\nReady to accept connections\n");  // tools wait for Redis's words
  fflush(stdout);
}

// Prints why the start fails, and also logs it if the log is not the terminal.
int fail_start(const Options& options, const std::string& reason) {
  if (is_output_structured(options)) {
    log::always(log::Level::kWarning, "server", "cannot start: " + reason);
    return 1;
  }
  fprintf(stderr, "cobnut: %s\n", printable(reason).c_str());
  if (!options.logfile.empty() || options.syslog_enabled)
    log::warning("server", "cannot start: {}", reason);
  return 1;
}

// Applies the options that come before anything is built. False: stderr has the error.
bool prepare_process(const Options& options, std::span<const std::string> notes, Daemon& daemon) {
  set_redis_version(options.redis_version);
  set_min_block_bytes(options.memory_min_block_size);
  if (options.syslog_enabled) log::use_syslog(options.syslog_ident, options.syslog_facility);
  Status prepared = log::open_file(options.logfile);
  if (prepared.ok()) prepared = daemon.start();
  if (!prepared.ok()) {
    fail_start(options, prepared.error());
    return false;
  }
  install_crash_report();
  for (const std::string& note : notes) log::warning("config", "{}", note);
  if (const std::vector<ImpliedOption> implied = implied_options(options); !implied.empty())
    log::info("config", "Implied options: {}",
              join(implied, ", ", [](const ImpliedOption& each) { return each.line(); }));
  return true;
}

// The periodic work of the main thread, ten times a second.
class ServerCron {
 public:
  ServerCron(Server& server, Services& services)
      : server_(server), services_(services), memory_(server), maps_(server) {}

  void tick() {
    services_.saver.tick();
    services_.keeper.tick();
    services_.archiver.tick();
    services_.tls.tick();
    if (services_.bus != nullptr) services_.bus->secret()->tick();
    if (const int64_t step_ms = follow_wall_clock(); step_ms != 0) {
      log::info("server", "the system clock jumped by {:+.3f} s: keys expire by the new time",
                static_cast<double>(step_ms) / 1000);
    }
    server_.pages.tick();
    memory_.tick();
    warn_of_memory_limit();
    flush_log().tick();
    maps_.tick();
    server_.settings.keeper->tick();
    server_.compression.tick();
    publish_layout_memory();
    server_.search->tick();
    server_.hot_keys.tracker->stop_if_due();
    server_.stores.tick();
    server_.stores.save_tenure();
  }

  void note_hangup() const { server_.settings.keeper->warn_of_edits(); }

 private:
  // Logs that the process nears the memory of the machine or the container. The kernel's kill
  // leaves no line in the server log, so this one explains it.
  void warn_of_memory_limit() {
    constexpr int64_t kRepeatAfterMs = 10 * 60'000;
    const int64_t now_ms = monotonic_clock_ms();
    if (now_ms < warning_due_ms_) return;
    const uint64_t resident = anonymous_resident_bytes();
    // The limit of the start comes first, so that a server with room opens no files here.
    if (!check_resident_memory(resident, {.bytes = server_.machine_bytes})) return;
    const auto warning = check_resident_memory(resident, recent_memory_limit());
    if (!warning) return;
    log::warning("memory", "{}", warning->text());
    warning_due_ms_ = now_ms + kRepeatAfterMs;
  }

  // The layouts of hashes belong to no shard, but count for maxmemory.
  void publish_layout_memory() {
    const size_t bytes = layout_memory_bytes();
    server_.budget.publish(static_cast<int64_t>(bytes - std::exchange(layout_bytes_, bytes)));
  }

  Server& server_;
  Services& services_;
  MemoryTrimmer memory_;
  MapDigestCheck maps_;
  size_t layout_bytes_ = 0;
  int64_t warning_due_ms_ = 0;  // monotonic
};

// Signals arrive in the main thread's wait and nowhere else. SHUTDOWN raises SIGTERM.
Shutdown::Outcome serve_until_stop(const sigset_t& signals, ServerCron& cron, Shutdown& shutdown,
                                   master_port::MasterPort* master_port) {
  constexpr int64_t kTickNs = 100'000'000;
  for (;;) {
    int signal = 0;
    while ((signal = next_stop(signals, kTickNs, [&] { cron.note_hangup(); })) == 0) cron.tick();
    if (master_port != nullptr) master_port->expect_stop(true);
    const Shutdown::Outcome outcome = shutdown.attempt(signal);
    if (outcome != Shutdown::Outcome::kGoesOn) {
      flush_log().finish();
      return outcome;
    }
    if (master_port != nullptr) master_port->expect_stop(false);
  }
}

using Loops = std::span<const std::unique_ptr<LoopThread>>;

// Waits until all connections close: from then on nobody gets a reply, and no command begins.
void await_stopped(Loops loops, int64_t most_ms) {
  const int64_t began_ms = monotonic_clock_ms();
  const auto has_stopped = [](const auto& loop) { return loop->has_stopped(); };
  while (!std::ranges::all_of(loops, has_stopped) && monotonic_clock_ms() - began_ms < most_ms)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
}

// Waits until no queued work needs a loop any more (I52). Jobs get their shards in the order of
// their arrival, so all earlier ones have ended when this one has.
void await_queued_work(Server& server, Loops loops) {
  const auto has_drained = [](const auto& loop) { return loop->has_drained(); };
  while (!std::ranges::all_of(loops, has_drained))
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  post_locked(server, server.shards.all(), [] {}).wait();
}

// From here there is no way back. A second Ctrl-C ends the process at once.
void end_loops(Server& server, Loops loops, Acceptor& acceptor, Shutdown& shutdown,
               Services& services) {
  const InterruptHandler exits(nullptr);
  services.http.stop();
  services.sentinel.stop();
  if (services.master_port) services.master_port->begin_stop();
  loops[0]->begin_stop();
  acceptor.wait_closed();  // it hands sockets to the others
  for (size_t i = 1; i < loops.size(); i++) loops[i]->begin_stop();
  await_stopped(loops, INT64_MAX);
  services.archiver.begin_stop();
  if (services.bus != nullptr) services.bus->stop(shutdown.has_stored_all());
  if (server.lifecycle.has_data()) server.stores.save_tenure();
  server.search->stop();
  server.stores.stop();
  shutdown.finish();
  server.settings.keeper->stop();
  server.stores.join();
  if (services.tier_collector) services.tier_collector->stop();
  if (services.bus != nullptr) services.bus->end_migrations();
  if (services.bus != nullptr) services.bus->await_jobs();
  services.migrator.end();
  services.replicator.stop_syncs();
  services.saver.end();  // first, since a snapshot for replicas may wait for their thread
  services.replicator.end();
  services.archiver.end();
  services.keeper.begin_stop();
  await_queued_work(server, loops);
  for (const auto& loop : loops) loop->end();
  for (const auto& loop : loops) loop->join();
  services.master_port.reset();
}

// Exits without joining the loops, on which scripts still run. The log has all answered writes, but
// not the changes of these scripts.
[[noreturn]] void end_amid_scripts(const Options& options, const Daemon& daemon, Loops loops,
                                   aof::AofManager& keeper) {
  constexpr int64_t kMostMs = 5000;  // one long step of a script keeps its loop from looking
  log::warning("server", "scripts or transactions are still running: their changes are discarded");
  for (const auto& loop : loops) loop->begin_stop();
  await_stopped(loops, kMostMs);
  keeper.end();
  if (!options.unixsocket.empty()) unlink(options.unixsocket.c_str());
  daemon.remove_pidfile();
  log::info("server", "stopped: ready to exit, bye bye");  // tools wait for Redis's words
  _exit(0);
}

Status load_at_start(const sigset_t& signals, const Daemon& daemon, const Options& options,
                     Services& services) {
  const LoadingSignalHandler stops(signals, [&] {
    daemon.stopping();
    daemon.remove_pidfile();
    if (!options.unixsocket.empty()) unlink(options.unixsocket.c_str());
  });
  Status started = services.tier_collector ? services.tier_collector->start() : Ok{};
  if (started.ok() && services.bus != nullptr) started = services.bus->start_early();
  if (started.ok()) started = services.keeper.load_at_start(services.saver);
  return started.ok() ? remove_warm_snapshot(options) : started;
}

// Enters `dir`, and lays its kept settings over the options and the users. A member's addresses
// depend on both.
Result<LedgerStart> enter_with_kept_settings(const Configuration& configuration, Options& options,
                                             acl::UserList& users,
                                             std::vector<std::string>& notes) {
  apply_log_options(options);
  if (options.dir.empty()) options.dir = ".";
  if (Status entered = enter_directory(options); !entered.ok())
    return Error{"dir " + options.dir + ": " + entered.error()};
  RETURN_IF_ERROR(inspect_data_directory(options));
  Result<LedgerStart> kept = LedgerStart::load(configuration, options, users, notes);
  apply_log_options(options);
  if (kept.ok()) RETURN_IF_ERROR(find_own_entry(options, users));
  return kept;
}

// Replication and the bus begin when the data are loaded.
Status load_and_start(const sigset_t& signals, Daemon& daemon, const Options& options,
                      Services& services, SettingsKeeper& settings) {
  // A second server in `dir` must fail before it rewrites the settings.kept of the first.
  RETURN_IF_ERROR(services.keeper.check_log_is_free());
  RETURN_IF_ERROR(settings.start());
  RETURN_IF_ERROR(load_at_start(signals, daemon, options, services));
  settings.check_version_of_data();
  Status started = services.replicator.start(services.keeper.checkpoint());
  if (started.ok() && services.bus != nullptr)
    started = services.bus->start(services.keeper.is_snapshot());
  if (started.ok()) note_kind_of_run(options);
  if (started.ok()) services.keeper.unmark_snapshot();
  if (started.ok()) started = services.archiver.start();
  return started;
}

// Both watch the failover group, so they come before the start of the bus.
Status lead_clients_to_master(Server& server, Acceptor& acceptor, Services& services,
                              const Options& options) {
  dismiss_clients_by_views(server);
  auto opened = master_port::MasterPort::open(server, acceptor, options);
  if (opened.ok()) {
    services.master_port = std::move(*opened);
    return Ok{};
  }
  if (has_written_master_port(options)) return Error{opened.error()};
  log::info("net", "this member goes on without the implied {}", opened.error());
  // The other members must not forward clients to whatever has taken the port.
  return server.options.update([&](Options& changed) -> Status {
    changed.master_port = changed.found.member->master_port = 0;
    services.bus->follow_options(changed);
    return Ok{};
  });
}

// Master or replica: the options say it, or else nodes.conf. Links of both need the certificates.
Status take_role(Server& server, Acceptor& acceptor, Services& services, const Options& options) {
  RETURN_IF_ERROR(services.tls.follow(options));
  RETURN_IF_ERROR(check_secret_options(options));
  server.stores.before_promotion = [&server] { begin_former_stores_pause(server); };
  services.replicator.take_role();
  if (!options.has_bus()) return cluster::check_start_outside_cluster(options.cluster_config_file);
  auto opened = cluster::BusThread::open(server, services.replicator, options);
  RETURN_IF_ERROR(opened);
  services.bus = std::move(*opened);
  RETURN_IF_ERROR(services.sentinel.open(options));
  return lead_clients_to_master(server, acceptor, services, options);
}

void begin_serving(Server& server, DumpSaver& saver) {
  saver.end_loading();
  for (size_t i = 0; i < server.shards.size(); i++)
    with_shard(server, i, [&] { server.shards[i]->keyspace.maps().resume_idling(); });
  server.stores.first_role_epoch = server.replication.role_epoch.load();
  if (const int64_t keys = server.stores.outbox_of(kNoMap).keys.load(); keys > 0) {
    log::warning("store",
                 "{} writes are dead-lettered, since no map has their store now. Define the map "
                 "again, and see MAP.STORE",
                 keys);
  }
  adopt_stores_at_start(server);
  server.stores.save_tenure();
  server.search->start();
  server.lifecycle.set_phase(Phase::kServing);
  remove_ages_of_other_maps(server, true);
}

NextSlice drop_keys_of_lost_slots(const ShardSlice& slice) {
  constexpr int64_t kSliceUs = 500;
  if (!slice.server.cluster.shows_slots()) return NextSlice::kIdle;
  const size_t shard = slice.shard.lock.id();
  if (drop_lost_keys(slice.server, shard, slice.effects, kSliceUs)) return NextSlice::kOverdue;
  return later_if(!slice.server.cluster.lost[shard].empty());  // writes are paused
}

std::vector<std::unique_ptr<LoopThread>> make_loops(Server& server, size_t count) {
  std::vector<std::unique_ptr<LoopThread>> loops;
  loops.reserve(count);
  for (size_t i = 0; i < count; i++) loops.push_back(std::make_unique<LoopThread>(server, i));
  for (const auto& loop : loops) {
    loop->add_on_tick(trim_interpreters);
    loop->background().add(drop_keys_of_lost_slots);
    server.loops.push_back(loop.get());
  }
  loops[0]->work_watch().add(  // for trim_interpreters()
      [] { return script_store().generation() + function_store().generation(); });
  server.kick = [](ClientInfo& client) {  // the replication thread looks by itself
    if (Mailbox* const loop = client.present_loop()) static_cast<LoopThread*>(loop)->kick();
  };
  if (count > 1) loops[0]->add_on_tick([watch = LoadWatch(server)]() mutable { watch.tick(); });
  return loops;
}

// If there is no thread for a loop, the process ends: others may run already. Nothing was read yet.
void start_loops(Loops loops, const Options& options, const Daemon& daemon) {
  for (const auto& loop : loops) {
    const Status started = loop->start();
    if (started.ok()) continue;
    fail_start(options, started.error());
    if (!options.unixsocket.empty()) unlink(options.unixsocket.c_str());
    daemon.remove_pidfile();
    _exit(1);
  }
}

int fail_listening(const Options& options, const std::string& reason) {
  log::warning("server", "Failed listening on port {}, aborting.",
               options.port != 0 ? options.port : options.tls_port);
  return fail_start(options, reason);
}

void announce_ready(const Options& options, Server& server, Daemon& daemon) {
  print_start(options, server, server.loops.size());
  if (!options.logfile.empty()) log::info("server", "ready to accept connections");
  daemon.ready();
}

}  // namespace

int run_server(const CommandLine& line, const CommandTable& commands, acl::UserList users,
               const std::function<void(Server&)>& extend) {
  const sigset_t signals = block_signals();
  Options options = line.options;
  set_command_table(&commands);
  Configuration configuration = Configuration::of(line, users);
  std::vector<std::string> notes = line.notes;
  Result<LedgerStart> kept = enter_with_kept_settings(configuration, options, users, notes);
  if (!kept.ok()) return fail_start({}, kept.error());
  const Descriptor claim = claim_dump_file(options, notes);
  Daemon daemon(options);
  if (!prepare_process(options, notes, daemon)) return 1;
  const size_t cpus = available_cpus();
  const size_t threads = loop_count(options.threads, cpus, options.maxmemory);
  if (Status fitted = fit_descriptors(options, threads); !fitted.ok())
    return fail_start(options, fitted.error());
  explain_threads(options, threads, cpus);

  Server server(options, threads);
  SettingsKeeper settings(server, line, std::move(configuration), std::move(*kept));
  server.lifecycle.set_phase(Phase::kLoading);  // before the threads of stores begin
  server.users.replace(nullptr, std::move(users));
  server.config_source = line.source;
  server.supervised = daemon.supervised();
  if (Status built = prepare_shards(server, options, threads); !built.ok())
    return fail_start(options, built.error());
  ServerParts parts{.stores = server.stores, .loops = make_loops(server, threads)};
  const Loops loops = parts.loops;
  Acceptor& acceptor = parts.acceptor.emplace(server, loops);
  if (Status listening = acceptor.listen(options); !listening.ok())
    return fail_listening(options, listening.error());
  Services& services = parts.services.emplace(server);
  if (Status taken = take_role(server, acceptor, services, options); !taken.ok()) {
    if (!options.unixsocket.empty()) unlink(options.unixsocket.c_str());
    return fail_start(options, taken.error());
  }
  Shutdown shutdown(server, services.saver, services.keeper, services.replicator,
                    services.bus.get());
  server.apply = [&, threads](const Options& before, const Options& after) {
    const Lifecycle::LongStep step(server.lifecycle);
    return apply_options(before, after, acceptor, services, threads);
  };
  daemon.write_pidfile();
  if (extend) extend(server);
  acceptor.start();
  start_loops(loops, options, daemon);
  services.http.start(options);
  const bool accepts_early = is_load_long(options);
  if (accepts_early) acceptor.begin_accepting();
  Shutdown::Outcome outcome = Shutdown::Outcome::kEnds;
  const Status loaded = load_and_start(signals, daemon, options, services, settings);
  if (!loaded.ok()) {
    server.lifecycle.set_phase(Phase::kLoadFailed);
  } else {
    begin_serving(server, services.saver);
    if (!accepts_early) acceptor.begin_accepting();
    announce_ready(options, server, daemon);
    ServerCron cron(server, services);
    outcome = serve_until_stop(signals, cron, shutdown, services.master_port.get());
  }
  daemon.stopping();
  if (outcome == Shutdown::Outcome::kEndsAmidScripts)
    end_amid_scripts(options, daemon, loops, services.keeper);
  end_loops(server, loops, acceptor, shutdown, services);
  if (!options.unixsocket.empty()) unlink(options.unixsocket.c_str());
  if (!loaded.ok()) return fail_start(options, loaded.error());
  services.keeper.end();
  log::info("server", "stopped: ready to exit, bye bye");  // tools wait for Redis's words
  return 0;
}

}  // namespace cobnut
