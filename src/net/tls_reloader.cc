#include "net/tls_reloader.h"

#include <sys/stat.h>

#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "config/tls_options.h"

namespace cobnut {
namespace {

TlsNameField name_field_of(TlsUser user) {
  if (user == TlsUser::kOff) return TlsNameField::kNone;
  return user == TlsUser::kUri ? TlsNameField::kUri : TlsNameField::kCommonName;
}

TlsSettings tls_settings_of(const Options& options) {
  const TlsIdentity server{"tls-", options.tls_cert_file, options.tls_key_file,
                           options.tls_key_file_pass};
  const TlsIdentity client{"tls-client-", options.tls_client_cert_file, options.tls_client_key_file,
                           options.tls_client_key_file_pass};
  const std::string protocols = to_lower(options.tls_protocols);
  const bool names_1_2 = protocols.find("1.2") != std::string::npos;
  const bool names_1_3 = protocols.find("1.3") != std::string::npos;
  return {.server = server,
          .client = client.cert_file.empty() || client.key_file.empty() ? server : client,
          .ca_file = options.tls_ca_cert_file,
          .ca_directory = options.tls_ca_cert_dir,
          .requests_client_cert = options.tls_auth_clients != TlsAuth::kNo,
          .requires_client_cert = options.tls_auth_clients == TlsAuth::kYes,
          .client_names = name_field_of(options.tls_auth_clients_user),
          .allows_1_2 = names_1_2 || !names_1_3,
          .allows_1_3 = names_1_3 || !names_1_2,
          .ciphers = options.tls_ciphers,
          .ciphersuites = options.tls_ciphersuites,
          .prefers_own_ciphers = options.tls_prefer_server_ciphers,
          .resumes = options.tls_session_caching,
          .sessions_max = options.tls_session_cache_size,
          .session_seconds = options.tls_session_cache_timeout,
          .handshakes_per_turn = options.max_new_tls_connections_per_cycle};
}

}  // namespace

TlsReloader::Stamps TlsReloader::stamps_of(const TlsSettings& settings) {
  Stamps stamps;
  for (const std::string* path :
       {&settings.server.cert_file, &settings.server.key_file, &settings.client.cert_file,
        &settings.client.key_file, &settings.ca_file, &settings.ca_directory}) {
    struct stat about {};
    static_cast<void>(stat(path->c_str(), &about));  // a missing file has zeros
    stamps.push_back({static_cast<int64_t>(about.st_ino), about.st_size, about.st_ctim.tv_sec,
                      about.st_ctim.tv_nsec});
  }
  return stamps;
}

// The stamps are taken first, so that a change during the reading is found by the next look.
Status TlsReloader::load(State& state) {
  state.stamps = stamps_of(state.settings);
  Result<std::shared_ptr<const TlsContext>> made = TlsContext::make(state.settings);
  if (!made.ok()) return Error{printable(made.error())};
  const std::shared_ptr<const TlsContext>& context = *made;
  state.contexts = {.clients = state.for_clients ? context : nullptr,
                    .replication = state.for_replication ? context : nullptr,
                    .cluster = state.for_cluster ? context : nullptr};
  const bool has_expired = context->has_expired();
  log::at_level(has_expired ? log::Level::kWarning : log::Level::kNotice, "tls",
                "the certificate {} is loaded, and {} on {}",
                printable(state.settings.server.cert_file), has_expired ? "has expired" : "expires",
                context->expiry());
  if (const std::string obstacle = context->cipher_obstacle(); !obstacle.empty())
    log::warning("tls", "every handshake will fail: {}", obstacle);
  if (state.settings.requests_client_cert || state.for_replication || state.for_cluster) {
    if (const std::string obstacle = TlsContext::authority_obstacle(state.settings);
        !obstacle.empty())
      log::warning("tls", "the certificate of every peer will be refused: {}", printable(obstacle));
  }
  return Ok{};
}

Status TlsReloader::follow(const Options& options) {
  const MutexLock lock(mutex_);
  before_ = state_;
  if (options.tls_version == state_.version) return Ok{};
  State next{.version = options.tls_version};
  if (const Bytes problem = tls_problem(options); !problem.empty())
    return Error{std::string(problem)};
  if (!option_that_needs_tls(options).empty()) {
    next.settings = tls_settings_of(options);
    next.for_clients = options.tls_port != 0;
    next.for_replication = options.tls_replication;
    next.for_cluster = options.tls_cluster;
    next.reload_ms = options.tls_reload_seconds * 1000;
    RETURN_IF_ERROR(load(next));
    if (next.settings.client_names != TlsNameField::kNone && !next.settings.requests_client_cert) {
      log::warning("tls",
                   "tls-auth-clients-user has no effect, because tls-auth-clients is no: no client "
                   "is asked for a certificate");
    }
  }
  state_ = std::move(next);
  in_force_.set(state_.contexts);
  return Ok{};
}

void TlsReloader::undo() {
  const MutexLock lock(mutex_);
  if (state_.version == before_.version) return;
  state_ = before_;
  in_force_.set(state_.contexts);
}

// Tools replace the certificate and its key one after the other. Until both fit, each look tries
// again.
void TlsReloader::tick() {
  const MutexLock lock(mutex_);
  if (state_.reload_ms == 0 || monotonic_clock_ms() - looked_ms_ < state_.reload_ms) return;
  looked_ms_ = monotonic_clock_ms();
  if (stamps_of(state_.settings) == state_.stamps) return;
  State next = state_;
  if (const Status loaded = load(next); loaded.ok()) {
    state_ = std::move(next);
    in_force_.set(state_.contexts);
  } else if (std::exchange(refused_, next.stamps) != next.stamps) {
    log::warning("tls", "{}; the old certificates stay in force", loaded.error());
  }
}

}  // namespace cobnut
