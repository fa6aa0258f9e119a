// The rows of the options about TLS. TOML files have them in [tls] or in [redis].
#include <array>
#include <climits>

#include "base/text.h"
#include "config/option_table.h"
#include "config/tls_options.h"

namespace cobnut {
namespace {

constexpr std::array<Bytes, 3> kTlsAuthNames = {"no", "yes", "optional"};
constexpr std::array<Bytes, 3> kTlsUserNames = {"CN", "URI", "off"};

std::string check_tls_protocols(std::string& text) {
  for (const std::string& word : split_words(to_lower(text))) {
    if (word != "tlsv1.2" && word != "tlsv1.3") return "only TLSv1.2 and TLSv1.3 are allowed";
  }
  return {};
}

const Option kTlsRows[] = {
    {.name = "tls-port",
     .field = &Options::tls_port,
     .max = 65535,
     .runtime = Runtime::kLocal,
     .doc = "Port for clients with TLS, at the addresses of `bind`; 0: none. With `port 0` there "
            "is no plain port."},
    {.name = "tls-cert-file",
     .field = &Options::tls_cert_file,
     .runtime = Runtime::kLocal,
     .doc = "PEM file with the server's certificate, and after it those of intermediate "
            "authorities."},
    {.name = "tls-key-file",
     .field = &Options::tls_key_file,
     .runtime = Runtime::kLocal,
     .doc = "PEM file with the key of tls-cert-file."},
    {.name = "tls-key-file-pass",
     .field = &Options::tls_key_file_pass,
     .runtime = Runtime::kLocal,
     .secret = true,
     .doc = "Password of tls-key-file, if that is encrypted."},
    {.name = "tls-ca-cert-file",
     .field = &Options::tls_ca_cert_file,
     .runtime = Runtime::kLocal,
     .doc = "PEM file with the authorities that sign the certificates of clients and of other "
            "nodes."},
    {.name = "tls-ca-cert-dir",
     .field = &Options::tls_ca_cert_dir,
     .runtime = Runtime::kLocal,
     .doc = "Directory with the certificates of authorities, prepared by `openssl rehash`."},
    {.name = "tls-auth-clients",
     .field = enum_field<&Options::tls_auth_clients>(),
     .names = kTlsAuthNames,
     .runtime = Runtime::kLocal,
     .doc = "Whether a client needs a certificate; optional: only one that it shows is checked."},
    {.name = "tls-auth-clients-user",
     .field = enum_field<&Options::tls_auth_clients_user>(),
     .names = kTlsUserNames,
     .runtime = Runtime::kLocal,
     .doc = "A client is logged in as the user that its certificate names: by the common name, or "
            "by a URI among the alternative names."},
    {.name = "tls-replication",
     .field = &Options::tls_replication,
     .runtime = Runtime::kLocal,
     .doc = "A replica connects to its master with TLS. The default is yes if failover-peers lists "
            "the tls-port."},
    {.name = "tls-cluster",
     .field = &Options::tls_cluster,
     .runtime = Runtime::kLocal,
     .doc = "The cluster bus and MIGRATE use TLS. All nodes need the same value. The default is "
            "yes if failover-peers lists the tls-port."},
    {.name = "tls-client-cert-file",
     .field = &Options::tls_client_cert_file,
     .runtime = Runtime::kLocal,
     .doc = "Certificate that this server shows when it connects to another one; empty: "
            "tls-cert-file."},
    {.name = "tls-client-key-file",
     .field = &Options::tls_client_key_file,
     .runtime = Runtime::kLocal,
     .doc = "PEM file with the key of tls-client-cert-file."},
    {.name = "tls-client-key-file-pass",
     .field = &Options::tls_client_key_file_pass,
     .runtime = Runtime::kLocal,
     .secret = true,
     .doc = "Password of tls-client-key-file, if that is encrypted."},
    {.name = "tls-protocols",
     .field = &Options::tls_protocols,
     .runtime = Runtime::kLocal,
     .check = check_tls_protocols,
     .doc = "\"TLSv1.2\" or \"TLSv1.3\"; empty: both."},
    {.name = "tls-ciphers",
     .field = &Options::tls_ciphers,
     .runtime = Runtime::kLocal,
     .doc = "Ciphers of TLS 1.2, in OpenSSL's syntax; empty: those of the system."},
    {.name = "tls-ciphersuites",
     .field = &Options::tls_ciphersuites,
     .runtime = Runtime::kLocal,
     .doc = "Ciphers of TLS 1.3, in OpenSSL's syntax; empty: those of the system."},
    {.name = "tls-prefer-server-ciphers",
     .field = &Options::tls_prefer_server_ciphers,
     .runtime = Runtime::kLocal,
     .doc = "The server's order of ciphers decides, and not the client's."},
    {.name = "tls-session-caching",
     .field = &Options::tls_session_caching,
     .runtime = Runtime::kLocal,
     .doc = "A client may resume an earlier session, which shortens its handshake."},
    {.name = "tls-session-cache-size",
     .field = &Options::tls_session_cache_size,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .doc = "Sessions that are kept for clients that take no tickets; 0: no limit."},
    {.name = "tls-session-cache-timeout",
     .field = &Options::tls_session_cache_timeout,
     .unit = OptionUnit::kSeconds,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .doc = "Seconds in which a session can be resumed."},
    {.name = "tls-reload-seconds",
     .field = &Options::tls_reload_seconds,
     .unit = OptionUnit::kSeconds,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Seconds between checks for renewed certificates and keys; 0: never."},
    {.name = "max-new-tls-connections-per-cycle",
     .field = &Options::max_new_tls_connections_per_cycle,
     .min = 1,
     .max = 1000,
     .runtime = Runtime::kLocal,
     .doc = "Handshakes that a thread works on before it serves its clients again."},
};

}  // namespace

std::span<const Option> tls_rows() { return kTlsRows; }

Bytes option_that_needs_tls(const Options& options) {
  if (options.tls_port != 0) return "tls-port";
  if (options.tls_replication) return "tls-replication";
  return options.tls_cluster ? "tls-cluster" : "";
}

Bytes tls_problem(const Options& options) {
  if (option_that_needs_tls(options).empty()) return {};
  if (options.tls_cert_file.empty() || options.tls_key_file.empty())
    return "TLS needs tls-cert-file and tls-key-file";
  if (!options.tls_client_cert_file.empty() && options.tls_client_key_file.empty())
    return "tls-client-cert-file needs tls-client-key-file";
  if (!options.tls_ca_cert_file.empty() || !options.tls_ca_cert_dir.empty()) return {};
  if (options.tls_replication || options.tls_cluster)
    return "tls-replication and tls-cluster need tls-ca-cert-file or tls-ca-cert-dir";
  if (options.tls_auth_clients == TlsAuth::kNo) return {};
  return "the certificates of clients cannot be checked: set tls-ca-cert-file, or tls-auth-clients "
         "no";
}

}  // namespace cobnut
