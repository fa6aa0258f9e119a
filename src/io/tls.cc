// Every function leaves OpenSSL's queue of errors empty, which SSL_get_error() relies on. So no
// read or write has to clear it first.
#include "io/tls.h"

#include <dirent.h>
#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

#include "base/calendar.h"
#include "base/clock.h"
#include "base/text.h"
#include "io/connect.h"

namespace cobnut {
namespace {

// A turn of the bus may wait for the disk. At one step in each, a node would time out before all of
// its links are there.
constexpr int64_t kNodeHandshakesPerTurn = 32;

// The first error is the cause. Those after it only name the callers.
std::string take_tls_reason() {
  const auto code = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code)) return strerror(ERR_GET_REASON(code));
  const char* const reason = ERR_reason_error_string(code);
  return reason != nullptr ? reason : "unknown error";
}

Error wrong_tls_option(const std::string& option, const std::string& value,
                       const std::string& why) {
  return {option + " " + value + ": " + why};
}

// OpenSSL would wait for ever at a pipe, and takes a directory that does not exist.
Status check_tls_path(const std::string& option, const std::string& path, mode_t kind) {
  struct stat about {};
  if (stat(path.c_str(), &about) != 0) return wrong_tls_option(option, path, strerror(errno));
  if ((about.st_mode & S_IFMT) == kind) return Ok{};
  return wrong_tls_option(option, path, kind == S_IFDIR ? "is no folder" : "is no file");
}

// Without this function OpenSSL would ask for the password on the terminal.
int give_key_password(char* room, int size, int, void* password) {
  const auto* const text = static_cast<const std::string*>(password);
  if (text == nullptr || text->empty() || text->size() > static_cast<size_t>(size)) return -1;
  return static_cast<int>(text->copy(room, text->size()));
}

Status use_identity(SSL_CTX* context, const TlsIdentity& identity) {
  const std::string cert = identity.option_prefix + "cert-file";
  const std::string key = identity.option_prefix + "key-file";
  RETURN_IF_ERROR(check_tls_path(cert, identity.cert_file, S_IFREG));
  RETURN_IF_ERROR(check_tls_path(key, identity.key_file, S_IFREG));
  SSL_CTX_set_default_passwd_cb(context, give_key_password);
  SSL_CTX_set_default_passwd_cb_userdata(context, const_cast<std::string*>(&identity.key_password));
  const int has_key =
      SSL_CTX_use_PrivateKey_file(context, identity.key_file.c_str(), SSL_FILETYPE_PEM);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (has_key != 1) {
    return wrong_tls_option(key, identity.key_file,
                            "cannot read a key in PEM form (" + take_tls_reason() +
                                "); an encrypted key needs the right " + key + "-pass");
  }
  if (SSL_CTX_use_certificate_chain_file(context, identity.cert_file.c_str()) != 1)
    return wrong_tls_option(cert, identity.cert_file,
                            "cannot use a certificate in PEM form (" + take_tls_reason() + ")");
  if (SSL_CTX_check_private_key(context) == 1) return Ok{};
  return wrong_tls_option(key, identity.key_file,
                          "the key does not fit the certificate " + identity.cert_file);
}

Status use_authorities(SSL_CTX* context, const TlsSettings& settings) {
  if (!settings.server_name.empty() && settings.ca_file.empty() && settings.ca_directory.empty() &&
      SSL_CTX_set_default_verify_paths(context) != 1)
    return Error{"cannot read the system's authorities: " + take_tls_reason()};
  if (const std::string& file = settings.ca_file; !file.empty()) {
    RETURN_IF_ERROR(check_tls_path("tls-ca-cert-file", file, S_IFREG));
    if (SSL_CTX_load_verify_file(context, file.c_str()) != 1)
      return wrong_tls_option("tls-ca-cert-file", file, take_tls_reason());
  }
  if (const std::string& directory = settings.ca_directory; !directory.empty()) {
    RETURN_IF_ERROR(check_tls_path("tls-ca-cert-dir", directory, S_IFDIR));
    if (SSL_CTX_load_verify_dir(context, directory.c_str()) != 1)
      return wrong_tls_option("tls-ca-cert-dir", directory, take_tls_reason());
  }
  return Ok{};
}

// Whether a certificate in this PEM file is valid now.
bool has_valid_certificate(const std::string& path) {
  const std::unique_ptr<BIO, int (*)(BIO*)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  bool is_valid = false;
  while (file != nullptr && !is_valid) {
    X509* const certificate = PEM_read_bio_X509_AUX(file.get(), nullptr, nullptr, nullptr);
    if (certificate == nullptr) break;
    is_valid = X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
               X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0;
    X509_free(certificate);
  }
  ERR_clear_error();
  return is_valid;
}

// OpenSSL opens only the names that `openssl rehash` makes, such as 5ed36f99.0. So it needs no
// permission to list the directory, and one that cannot be listed may be in order.
bool may_have_hashed_certificate(const std::string& path) {
  DIR* const directory = opendir(path.c_str());
  if (directory == nullptr) return true;
  bool found = false;
  while (const dirent* const entry = found ? nullptr : readdir(directory)) {
    found = fnmatch("????????.[0-9]*", entry->d_name, 0) == 0 &&
            has_valid_certificate(path + "/" + entry->d_name);
  }
  closedir(directory);
  return found;
}

// What both ends of a connection have in common.
Status configure_context(SSL_CTX* context, const TlsSettings& settings,
                         const TlsIdentity& identity) {
  if (context == nullptr) return Error{"OpenSSL cannot start: " + take_tls_reason()};
  SSL_CTX_set_min_proto_version(context, settings.allows_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
  if (!settings.allows_1_3) SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
  // Many clients close without a goodbye. A request shows by itself whether it is whole.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  // Replies move out of the arena while they wait, and an idle connection keeps no buffers.
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context, 1);  // one system call for a record, and not two
  if (!settings.ciphers.empty() && SSL_CTX_set_cipher_list(context, settings.ciphers.c_str()) != 1)
    return wrong_tls_option("tls-ciphers", settings.ciphers, take_tls_reason());
  if (!settings.ciphersuites.empty() &&
      SSL_CTX_set_ciphersuites(context, settings.ciphersuites.c_str()) != 1)
    return wrong_tls_option("tls-ciphersuites", settings.ciphersuites, take_tls_reason());
  if (!settings.only_connects || !identity.cert_file.empty())
    RETURN_IF_ERROR(use_identity(context, identity));
  return use_authorities(context, settings);
}

// The Unix time at which the first certificate of a chain expires.
int64_t expiry_of_chain(const STACK_OF(X509) * chain) {
  int64_t first_s = INT64_MAX;
  for (int i = 0; i < sk_X509_num(chain); i++) {
    tm when{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, i)), &when) != 1) return 0;
    first_s = std::min<int64_t>(first_s, timegm(&when));
  }
  return first_s;
}

int64_t beginning_of(const SSL_SESSION* session) {
#if OPENSSL_VERSION_PREREQ(3, 3)
  return SSL_SESSION_get_time_ex(session);
#else
  return SSL_SESSION_get_time(session);
#endif
}

// A resumed handshake checks no certificate, so a session must end when the peer's chain expires.
// The timeout ends a session in the cache. A ticket carries the time itself, because each
// resumption of TLS 1.3 issues a new ticket whose timeout begins again.
int verify_and_limit_session(X509_STORE_CTX* store, void*) {
  if (X509_verify_cert(store) != 1) return 0;
  SSL_SESSION* const session = SSL_get0_session(
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx())));
  const int64_t expiry_s = expiry_of_chain(X509_STORE_CTX_get0_chain(store));
  const int64_t left_s = expiry_s - 1 - beginning_of(session);
  SSL_SESSION_set_timeout(session,
                          std::clamp<int64_t>(left_s, 0, SSL_SESSION_get_timeout(session)));
  return SSL_SESSION_set1_ticket_appdata(session, &expiry_s, sizeof expiry_s);
}

// A ticket that is ignored leads to a full handshake, in which the peer may show a new certificate.
SSL_TICKET_RETURN review_ticket(SSL*, SSL_SESSION* session, const unsigned char*, size_t,
                                SSL_TICKET_STATUS status, void*) {
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW)
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  void* data = nullptr;
  size_t size = 0;
  SSL_SESSION_get0_ticket_appdata(session, &data, &size);
  int64_t expiry_s = INT64_MAX;  // the peer has shown no certificate
  if (size == sizeof expiry_s) memcpy(&expiry_s, data, size);
  if (wall_clock_ms() / 1000 >= expiry_s) return SSL_TICKET_RETURN_IGNORE_RENEW;
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

void configure_accepting(SSL_CTX* context, const TlsSettings& settings) {
  const int required = settings.requires_client_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
  SSL_CTX_set_verify(context,
                     settings.requests_client_cert ? SSL_VERIFY_PEER | required : SSL_VERIFY_NONE,
                     nullptr);
  SSL_CTX_set_dh_auto(context, 1);
  if (settings.prefers_own_ciphers) SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_session_cache_mode(context,
                                 settings.resumes ? SSL_SESS_CACHE_SERVER : SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, settings.resumes ? 1 : 0);
  if (!settings.resumes) SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_sess_set_cache_size(context, settings.sessions_max);
  SSL_CTX_set_timeout(context, settings.session_seconds);
  SSL_CTX_set_cert_verify_callback(context, verify_and_limit_session, nullptr);
  SSL_CTX_set_session_ticket_cb(context, nullptr, review_ticket, nullptr);
}

// A session is resumed only under the name under which it began. So the ticket of a client that
// has shown no certificate does not open the bus.
void name_sessions(SSL* ssl, TlsRole role) {
  const auto name = static_cast<unsigned char>(role);
  SSL_set_session_id_context(ssl, &name, sizeof name);
}

// The text keeps its whole length, so a zero byte cannot cut it down to the name of somebody else.
void add_certificate_text(std::vector<std::string>& texts, const ASN1_STRING* text) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, text);
  if (size > 0) texts.emplace_back(reinterpret_cast<const char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
}

// Only the first one counts, as in Redis.
std::vector<std::string> common_name_of(const X509* certificate) {
  std::vector<std::string> names;
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  if (const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1); at >= 0)
    add_certificate_text(names, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  return names;
}

std::vector<std::string> uris_of(const X509* certificate) {
  std::vector<std::string> uris;
  auto* const names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names, i);
    if (name->type == GEN_URI) add_certificate_text(uris, name->d.uniformResourceIdentifier);
  }
  GENERAL_NAMES_free(names);
  return uris;
}

// OpenSSL takes a leading dot for any name of that domain.
bool certifies_host(X509* certificate, const std::string& host) {
  const std::string name = host.substr(0, host.find_last_not_of('.') + 1);
  if (certificate == nullptr || name.empty() || name.starts_with('.')) return false;
  if (is_address(name)) return X509_check_ip_asc(certificate, name.c_str(), 0) == 1;
  return X509_check_host(certificate, name.data(), name.size(),
                         X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, nullptr) == 1;
}

// The bytes of several pieces, record by record.
class RecordCutter {
 public:
  explicit RecordCutter(std::span<const iovec> pieces) : pieces_(pieces) { advance(0); }

  bool is_empty() const { return pieces_.empty(); }
  // Small pieces are joined, since each record costs a system call.
  std::span<const char> next() {
    const std::span<const char> first = bytes_of(pieces_[0]).subspan(used_);
    if (pieces_.size() == 1 || first.size() >= sizeof joined_)
      return first.first(std::min(first.size(), sizeof joined_));
    size_t size = 0;
    for (size_t i = 0; i < pieces_.size() && size < sizeof joined_; i++) {
      const std::span<const char> piece = i == 0 ? first : bytes_of(pieces_[i]);
      const size_t taken = std::min(piece.size(), sizeof joined_ - size);
      std::copy_n(piece.data(), taken, joined_ + size);
      size += taken;
    }
    return {joined_, size};
  }
  void advance(size_t bytes) {
    for (used_ += bytes; !is_empty() && used_ >= pieces_[0].iov_len; pieces_ = pieces_.subspan(1))
      used_ -= pieces_[0].iov_len;
  }

 private:
  static std::span<const char> bytes_of(const iovec& piece) {
    return {static_cast<const char*>(piece.iov_base), piece.iov_len};
  }

  std::span<const iovec> pieces_;
  size_t used_ = 0;  // bytes of the first piece
  char joined_[TlsSession::kRecordBytes];
};

}  // namespace

// ---- contexts

TlsContext::TlsContext(Handle server, Handle client, const TlsSettings& settings)
    : server_(std::move(server)),
      client_(std::move(client)),
      handshakes_per_turn_(settings.handshakes_per_turn),
      client_names_(settings.client_names),
      server_name_(settings.server_name) {}

Result<std::shared_ptr<const TlsContext>> TlsContext::make(const TlsSettings& settings) {
  // Threads may still use OpenSSL while the process exits.
  OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr);
  Handle server(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  Handle client(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  Status made = configure_context(server.get(), settings, settings.server);
  if (made) made = configure_context(client.get(), settings, settings.client);
  if (made) {
    configure_accepting(server.get(), settings);
    SSL_CTX_set_verify(client.get(), SSL_VERIFY_PEER, nullptr);
  }
  ERR_clear_error();
  RETURN_IF_ERROR(made);
  return std::shared_ptr<const TlsContext>(
      new TlsContext(std::move(server), std::move(client), settings));
}

std::string TlsContext::expiry() const {
  tm when{};
  const bool is_known =
      ASN1_TIME_to_tm(X509_get0_notAfter(SSL_CTX_get0_certificate(server_.get())), &when) == 1;
  ERR_clear_error();
  return is_known ? format_utc(timegm(&when), "%F %T UTC") : "an unknown date";
}

bool TlsContext::has_expired() const {
  const int order =
      X509_cmp_current_time(X509_get0_notAfter(SSL_CTX_get0_certificate(server_.get())));
  ERR_clear_error();
  return order < 0;
}

std::string TlsContext::authority_obstacle(const TlsSettings& settings) {
  std::string obstacle;
  if (!settings.ca_file.empty()) {
    if (has_valid_certificate(settings.ca_file)) return {};
    obstacle = "tls-ca-cert-file " + settings.ca_file + " has no certificate that is valid now";
  }
  if (settings.ca_directory.empty()) return obstacle;
  if (may_have_hashed_certificate(settings.ca_directory)) return {};
  return obstacle + (obstacle.empty() ? "" : ", and ") + "tls-ca-cert-dir " +
         settings.ca_directory + " has no valid certificate that `openssl rehash` has linked";
}

// A client in memory offers all that the settings allow, and the server has to answer it.
std::string TlsContext::cipher_obstacle() const {
  using Connection = std::unique_ptr<SSL, void (*)(SSL*)>;
  const Connection server(SSL_new(server_.get()), SSL_free);
  const Connection client(SSL_new(client_.get()), SSL_free);
  BIO *server_end = nullptr, *client_end = nullptr;
  bool is_refused = false;
  if (server && client && BIO_new_bio_pair(&server_end, 0, &client_end, 0) == 1) {
    SSL_set_bio(server.get(), server_end, server_end);
    SSL_set_bio(client.get(), client_end, client_end);
    is_refused = SSL_get_error(client.get(), SSL_connect(client.get())) == SSL_ERROR_SSL ||
                 SSL_get_error(server.get(), SSL_accept(server.get())) == SSL_ERROR_SSL;
  }
  ERR_clear_error();
  return is_refused
             ? "tls-protocols, tls-ciphers and tls-ciphersuites leave no cipher that fits the key"
             : "";
}

// ---- sessions

ConnectedSocket with_tls(int fd, const std::shared_ptr<const TlsContext>& context, TlsRole role) {
  if (context == nullptr) return fd;
  return {fd, std::make_shared<TlsSession>(*context, role, fd)};
}

ConnectedSocket with_tls_to(const std::string& host, int fd,
                            const std::shared_ptr<const TlsContext>& context) {
  ConnectedSocket socket = with_tls(fd, context, TlsRole::kConnects);
  if (socket.tls != nullptr) socket.tls->set_server_name(host);
  return socket;
}

TlsSession::TlsSession(const TlsContext& context, TlsRole role, int fd)
    : ssl_(SSL_new((role == TlsRole::kConnects ? context.client_ : context.server_).get())),
      handshakes_per_turn_(role == TlsRole::kAcceptsClient ? context.handshakes_per_turn_
                                                           : kNodeHandshakesPerTurn),
      peer_name_field_(context.client_names_),
      connects_(role == TlsRole::kConnects) {
  if (ssl_ == nullptr || SSL_set_fd(ssl_, fd) != 1) {
    fail(ENOMEM, take_tls_reason());
    return;
  }
  name_sessions(ssl_, role);
  if (connects_ && !context.server_name_.empty()) server_names_ = {context.server_name_};
  if (role == TlsRole::kAcceptsNode)
    SSL_set_verify(ssl_, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  connects_ ? SSL_set_connect_state(ssl_) : SSL_set_accept_state(ssl_);
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

TlsSession::Outcome TlsSession::fail(int error, std::string why) {
  if (error_ != 0) return Outcome::kFailed;
  error_ = error;
  if (!why.empty()) why_ = "TLS: " + std::move(why);
  return Outcome::kFailed;
}

// Classifies the result of an OpenSSL call that has not succeeded.
TlsSession::Outcome TlsSession::outcome_of(int returned) {
  const int system_error = errno;
  const int kind = SSL_get_error(ssl_, returned);
  if (kind == SSL_ERROR_WANT_READ) return Outcome::kWantsRead;
  if (kind == SSL_ERROR_WANT_WRITE) return Outcome::kWantsWrite;
  if (kind == SSL_ERROR_ZERO_RETURN) return Outcome::kEnded;
  if (kind == SSL_ERROR_SYSCALL) {
    ERR_clear_error();
    return fail(system_error != 0 ? system_error : ECONNRESET, "");
  }
  std::string why = take_tls_reason();
  if (const auto verdict = SSL_get_verify_result(ssl_); verdict != X509_V_OK) {
    why.append(": ").append(X509_verify_cert_error_string(verdict));
    if (!server_names_.empty()) why += ". A private authority needs --tls-ca-cert-file";
  }
  return fail(EPROTO, std::move(why));
}

// RFC 6066 allows no address here, and no dot at the end.
void TlsSession::set_server_name(const std::string& host) {
  if (!server_names_.empty() && server_names_[0] != host) server_names_.push_back(host);
  const std::string name = host.substr(0, host.find_last_not_of('.') + 1);
  if (error_ != 0 || name.empty() || is_address(name)) return;
  if (SSL_set_tlsext_host_name(ssl_, name.c_str()) != 1) fail(EINVAL, take_tls_reason());
}

// OpenSSL's own check cannot take a name or else an address. Nothing has been sent before this one.
TlsSession::Outcome TlsSession::check_server_name() {
  const auto is_certified = [this](const std::string& host) {
    return certifies_host(SSL_get0_peer_certificate(ssl_), host);
  };
  if (server_names_.empty() || std::ranges::any_of(server_names_, is_certified))
    return Outcome::kDone;
  return fail(EPROTO, "the server's certificate is not for " + join(server_names_, " or ") +
                          ". Connect by a name that it has, or give that name in --tls-host-name");
}

TlsSession::Outcome TlsSession::handshake() {
  if (error_ != 0) return Outcome::kFailed;
  const int returned = SSL_do_handshake(ssl_);
  const Outcome outcome = returned == 1 ? check_server_name() : outcome_of(returned);
  is_established_ = outcome == Outcome::kDone;
  ERR_clear_error();
  if (outcome != Outcome::kEnded) return outcome;
  return fail(ECONNRESET, "the peer has closed the connection during the handshake");
}

TlsSession::Step TlsSession::read(char* room, size_t size) {
  if (error_ == EPROTO) return {Outcome::kFailed};
  size_t bytes = 0;
  if (SSL_read_ex(ssl_, room, size, &bytes) == 1) return {Outcome::kDone, bytes};
  return {outcome_of(0)};
}

TlsSession::Step TlsSession::write(std::span<const iovec> pieces) {
  if (error_ != 0) return {Outcome::kFailed};
  size_t total = 0;
  for (RecordCutter cutter(pieces); !cutter.is_empty();) {
    const std::span<const char> record = cutter.next();
    size_t bytes = 0;
    if (SSL_write_ex(ssl_, record.data(), record.size(), &bytes) != 1) {
      const Outcome outcome = outcome_of(0);
      if (outcome == Outcome::kWantsWrite) return {outcome, total};
      // It wants to read only if the peer has stopped within a message of the protocol itself.
      return {fail(EPIPE, outcome == Outcome::kWantsRead ? "the peer sent half a message" : "")};
    }
    cutter.advance(bytes);
    total += bytes;
  }
  return {Outcome::kDone, total};
}

bool TlsSession::has_unread() const { return SSL_has_pending(ssl_) == 1; }

std::vector<std::string> TlsSession::peer_names() const {
  if (peer_name_field_ == TlsNameField::kNone) return {};
  const X509* const certificate = SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr || SSL_get_verify_result(ssl_) != X509_V_OK) return {};
  std::vector<std::string> names =
      peer_name_field_ == TlsNameField::kUri ? uris_of(certificate) : common_name_of(certificate);
  ERR_clear_error();
  return names;
}

void TlsSession::send_close_notify() {
  if (!is_established_ || error_ != 0) return;
  SSL_shutdown(ssl_);
  ERR_clear_error();
}

}  // namespace cobnut
