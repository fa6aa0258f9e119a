// Whether master-port and sentinel-port take plain clients, TLS clients or both. Any thread.
#pragma once

namespace cobnut {

struct Options;

struct FrontTransports {
  static FrontTransports of(const Options& options);

  bool takes(bool is_tls) const { return is_tls ? tls : plain; }
  bool takes_both() const { return plain && tls; }
  // Whether this new connection gets TLS. If both kinds are taken, its first byte decides, and a
  // silent one is plain. The byte stays in the socket.
  bool needs_tls(int fd) const;

  bool plain = true, tls = false;  // At least one is set.
};

}  // namespace cobnut
