// TLS by OpenSSL 3, which only tls.cc includes. OpenSSL reads and writes the socket itself, so the
// bytes pass no second buffer. The process must ignore SIGPIPE.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/connected_socket.h"

struct ssl_ctx_st;
struct ssl_st;

namespace cobnut {

struct TlsIdentity {
  std::string option_prefix;  // for errors: "tls-" or "tls-client-"
  std::string cert_file, key_file, key_password;
};

// The field of a certificate that names its owner.
enum class TlsNameField : uint8_t { kNone, kCommonName, kUri };

struct TlsSettings {
  TlsIdentity server, client;  // Accepted connections use the first, and outgoing ones the second.
  std::string ca_file, ca_directory;
  bool only_connects = false;  // It accepts no connection, so it needs no certificate.
  // If this is set, a server's certificate must have this name or that of the dialed host. Without
  // a ca_file and a ca_directory, the system's authorities then count.
  std::string server_name;
  bool requests_client_cert = true, requires_client_cert = true;
  TlsNameField client_names = TlsNameField::kNone;  // for TlsSession::peer_names()
  bool allows_1_2 = true, allows_1_3 = true;
  std::string ciphers, ciphersuites;  // empty: those of the system
  bool prefers_own_ciphers = false;
  bool resumes = true;  // A client may resume its session, by a ticket or by the session id.
  int64_t sessions_max = 0, session_seconds = 0;
  int64_t handshakes_per_turn = 1;  // applies to each loop
};

// Certificates, keys and rules, as they were read at one moment. Constant; any thread.
class TlsContext {
 public:
  // Reads the files. The error names the option that is wrong.
  static Result<std::shared_ptr<const TlsContext>> make(const TlsSettings& settings);

  std::string expiry() const;  // When the server's certificate expires: "2031-05-17 09:30:00 UTC"
  bool has_expired() const;
  // Each returns why no peer can get in, or an empty text.
  std::string cipher_obstacle() const;
  static std::string authority_obstacle(const TlsSettings& settings);  // for peers' certificates

 private:
  friend class TlsSession;
  using Handle = std::unique_ptr<ssl_ctx_st, void (*)(ssl_ctx_st*)>;
  TlsContext(Handle server, Handle client, const TlsSettings& settings);

  const Handle server_, client_;
  const int64_t handshakes_per_turn_;
  const TlsNameField client_names_;
  const std::string server_name_;
};

enum class TlsRole : uint8_t {
  kAcceptsClient,
  kAcceptsNode,  // the peer needs a certificate, whatever tls-auth-clients says
  kConnects,
};

// The TLS state of one connection on a non-blocking socket. One thread at a time.
class TlsSession {
 public:
  static constexpr size_t kRecordBytes = 16 << 10;  // the most that one record holds

  enum class Outcome : uint8_t {
    kDone,
    kWantsRead,   // call again when the socket is readable
    kWantsWrite,  // call again when it is writable
    kEnded,       // the peer sends nothing more; only read() says so
    kFailed,      // see error()
  };
  struct Step {
    Outcome outcome;
    size_t bytes = 0;
  };

  TlsSession(const TlsContext& context, TlsRole role, int fd);  // does not own the descriptor
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Sets the name for SNI, unless `host` is an address, and for TlsSettings::server_name.
  // REQUIRES: connects(), and the handshake has not begun.
  void set_server_name(const std::string& host);
  Outcome handshake();
  // -- REQUIRES: is_established()
  Step read(char* room, size_t size);  // at most one record
  // Takes bytes until the socket is full. After kWantsWrite the next kRecordBytes are encrypted
  // already, so the next call must begin with the same ones.
  Step write(std::span<const iovec> pieces);
  bool has_unread() const;  // OpenSSL has buffered some input, which no poll reports.
  // What the peer's verified certificate has in the field TlsSettings::client_names.
  std::vector<std::string> peer_names() const;

  void send_close_notify();                  // Call it before the socket closes. It does not wait.
  Outcome fail(int error, std::string why);  // returns kFailed

  bool is_established() const { return is_established_; }
  bool connects() const { return connects_; }
  int64_t handshakes_per_turn() const { return handshakes_per_turn_; }
  int error() const { return error_; }             // an errno; 0: nothing has failed
  const std::string& why() const { return why_; }  // empty: the errno says all

 private:
  Outcome outcome_of(int returned);
  Outcome check_server_name();

  ssl_st* const ssl_;  // nullptr: there was no memory
  const int64_t handshakes_per_turn_;
  const TlsNameField peer_name_field_;
  const bool connects_;
  std::vector<std::string> server_names_;  // The server must have one of them; empty: any name.
  bool is_established_ = false;
  int error_ = 0;
  std::string why_;
};

// The socket with a new session, or a plain one if `context` is nullptr.
ConnectedSocket with_tls(int fd, const std::shared_ptr<const TlsContext>& context, TlsRole role);
// The same for a socket that was connected to `host`, a name or an address.
ConnectedSocket with_tls_to(const std::string& host, int fd,
                            const std::shared_ptr<const TlsContext>& context);

}  // namespace cobnut
