#include "cluster/slot_migration/slot_migrator.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "cluster/key_migration/key_migrator.h"
#include "cluster/slot_migration/socket_link.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kNameDigits = 40;

MigrationSettings migration_settings_of(const Options& options) {
  return {.login = login_at_nodes(options),
          .silence_ms = std::clamp<int64_t>(options.repl_timeout, 2, INT32_MAX) * 1000,
          .closed_ms = options.cluster_manual_failover_timeout};
}

}  // namespace

// ---- the main thread

SlotMigrator::SlotMigrator(Server& server, Cluster& cluster, ServerHost::AdminHandler requests,
                           const Options& options)
    : loop_(*this),
      host_(server, cluster, std::move(requests), loop_, *this),
      migrations_(host_, migration_settings_of(options)) {
  host_.set_source_address(options.bind_source_addr);
}

Status SlotMigrator::start_thread() {
  Result<Thread> started = cobnut::start_thread("slot mover", [this] { loop_.run(); });
  RETURN_IF_ERROR(started);
  thread_ = std::move(*started);
  return Ok{};
}

void SlotMigrator::end() {
  post_call([this] { ends_ = true; });
  thread_.joinable() ? thread_.join() : loop_.run();
}

// ---- any thread

void SlotMigrator::follow_options(const Options& options) {
  post_call([this, settings = migration_settings_of(options), address = options.bind_source_addr] {
    migrations_.set_settings(settings);
    host_.set_source_address(address);
  });
}

Status SlotMigrator::start(const std::vector<ExportRequest>& requests) {
  if (host_.stops()) return Error{"The server stops"};
  std::vector<std::string> names(requests.size());
  for (std::string& name : names) name = random_hex(kNameDigits);
  Result<std::vector<MigrationRecord>> records = migrations_.admit_exports(requests, names);
  RETURN_IF_ERROR(records);
  post_call([this, records = std::move(*records)] { migrations_.begin_exports(records); });
  return Ok{};
}

Status SlotMigrator::check(const ImportRequest& request) const {
  RETURN_IF_ERROR(migrations_.check(request));
  if (!request.resumes && host_.server().cluster.migrator->has_strays())
    return Error{"This node still sends the keys of a slot that it has lost"};
  return Ok{};
}

void SlotMigrator::adopt(ConnectedSocket socket, ImportRequest request) {
  post_call([this, socket = std::move(socket), request = std::move(request)] {
    if (host_.stops()) return static_cast<void>(close(socket.fd));
    migrations_.begin_import(std::make_unique<SocketLink>(loop_, socket), request);
  });
}

// ---- the slot migrator's thread

bool SlotMigrator::before_poll() {
  if (ends_) {
    migrations_.end_all();
    loop_.stop();
    return false;
  }
  if (due_ms_ <= monotonic_clock_ms()) return false;
  loop_.set_alarm(due_ms_);
  return prepare_sleep();
}

void SlotMigrator::after_poll() {
  awake();
  deliver_all();
  due_ms_ = host_.stops() ? INT64_MAX : migrations_.step(monotonic_clock_ms());
}

}  // namespace cobnut::cluster
