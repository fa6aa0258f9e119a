// The line with which a forwarder begins a connection to the master's master-port:
//
//   \xffCOBNUT1 CLIENT <token> <route> <plain|tls> <local|remote> <address>\n
//   \xffCOBNUT1 END <token> <route>\n
//
// No request and no TLS handshake begins with its first byte. The master agrees with the single
// byte kPrefaceAccepted, and the forwarder sends nothing more before that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::master_port {

constexpr char kPrefaceFirstByte = '\xff';
constexpr char kPrefaceAccepted = '\x06';
constexpr size_t kPrefaceBytesMax = 512;

struct Preface {
  enum class Kind : uint8_t {
    kClient,  // The bytes of a client follow.
    kEnd,     // The master is to dismiss all clients that came by this route.
  };
  Kind kind = Kind::kClient;
  std::string token;  // encode_token() of the master's PeerView::token
  std::string route;  // route_prefix() of the forwarder, followed by random hex digits

  // -- only for kClient
  bool tls = false;       // The client speaks TLS, or the forwarder requires that.
  bool is_local = false;  // The client has reached the forwarder by loopback.
  std::string address;    // "10.0.0.7:53412" or "[::1]:53412"
};

std::string format_preface(const Preface& preface);
std::optional<Preface> parse_preface(Bytes line);  // `line` includes its line feed.

// Returns hex digits that stand for the running process with this token, and do not reveal it.
std::string route_prefix(Bytes token);

std::string encode_token(Bytes token);
// Compares in constant time. An empty token matches no preface.
bool presents_token(const Preface& preface, Bytes token);

}  // namespace cobnut::master_port
