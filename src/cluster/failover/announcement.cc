#include "cluster/failover/announcement.h"

#include "base/numbers.h"
#include "cluster/nodes_text.h"
#include "cluster/slot_sets.h"
#include "config/options.h"

namespace cobnut::cluster {
namespace {

constexpr Bytes kAnnouncementStart = "announce=";

}  // namespace

// As in replication, the announced port stands for the kind of port that replicas use.
AnnouncedAddress announcement_of(const Options& options) {
  AnnouncedAddress announced = {.is_hidden = !options.replica_announced};
  if (is_host_text(options.replica_announce_ip)) announced.host = options.replica_announce_ip;
  const bool is_tls = options.tls_replication || options.port == 0;
  (is_tls ? announced.tls_port : announced.port) =
      static_cast<uint16_t>(options.replica_announce_port);
  return announced;
}

std::string write_announcement(const AnnouncedAddress& announced) {
  return std::string(kAnnouncementStart) + (announced.is_hidden ? "1," : "0,") +
         std::to_string(announced.port) + "," + std::to_string(announced.tls_port) + "," +
         announced.host;
}

AnnouncedAddress read_announcement(Bytes words) {
  while (!words.empty() && !words.starts_with(kAnnouncementStart)) cut_field(&words, ' ');
  if (words.empty()) return {};
  Bytes fields = cut_field(&words, ' ').substr(kAnnouncementStart.size());
  const bool is_hidden = cut_field(&fields, ',') == "1";
  const uint64_t port = parse_uint(cut_field(&fields, ',')).value_or(UINT64_MAX);
  const uint64_t tls_port = parse_uint(cut_field(&fields, ',')).value_or(UINT64_MAX);
  if (port > UINT16_MAX || tls_port > UINT16_MAX || !is_host_text(fields)) return {};
  return {.host = std::string(fields),
          .port = static_cast<uint16_t>(port),
          .tls_port = static_cast<uint16_t>(tls_port),
          .is_hidden = is_hidden};
}

}  // namespace cobnut::cluster
