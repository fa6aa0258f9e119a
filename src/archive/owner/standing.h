// Standing tells whether this server may write to an archive and to the databases behind its maps.
// A clone of production, for example, must not write to production's archive (L10). The answer is
// kept in two metadata records of the dataset, so it survives restarts and reaches replicas:
//
//   archive-role    "promoted", "guest", "copy URL" or "successor URL". An owner has no record.
//   archive-origin  the original server's archive, if this server is a restore or a clone. The
//                   record is removed once this server has fully replaced the original.
//
// Any thread may use a Standing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "archive/bucket.h"

namespace cobnut {
class Effects;
struct Server;
namespace aof {
class ChangeFeed;
}
}  // namespace cobnut

namespace cobnut::archive {

enum class Role : uint8_t {
  kOwner,      // The archive is this server's own, so it uploads without waiting.
  kPromoted,   // The server was promoted by hand, and waits while its old master still archives.
  kGuest,      // Another server owns the archive. This server takes over only if the owner is gone.
  kCopy,       // The server never writes to this archive.
  kSuccessor,  // ARCHIVE AS SUCCESSOR has told the server to take the archive over without waiting.
};

// Identifies the archive of the original server from which this server was restored or cloned.
struct Origin {
  bool is_copy = false;  // true if this server is known to be a mere clone, not a replacement
  std::string shard;     // in a cluster, the id of the shard that the original server belongs to
  std::string history;   // the archived AOF stream that was restored, or empty without a restore
  BucketPlace place;

  static Origin of_copy(const std::string& url) { return {true, "", "", {{"url", url}}}; }
  const std::string& url() const { return place.at("url"); }
  std::string encode() const;
  static std::optional<Origin> decode(Bytes text);
};

// Encodes a restored server's `role` (kGuest, kCopy or kSuccessor) and `origin` as AOF records.
std::string records_of_restore(Role role, Origin origin);

// Returns the archived histories (AOF streams) from which the server's data descend, newest first.
std::vector<std::string> lineage_of(const Server& server);
constexpr Bytes kLineageRecord = "archive-history";

class Standing {
 public:
  Standing(Server& server, aof::ChangeFeed& feed) : server_(server), feed_(feed) {}

  Role role_at(const std::string& url) const;
  std::optional<Origin> origin() const;
  // Returns the archive to poll for heartbeats of the server that this one is replacing. Returns
  // nullopt if there is no such server, or if it is settled that this one is a mere clone.
  std::optional<Origin> watched() const;

  // The three setters below are asynchronous: each updates a metadata record of the dataset soon
  // after it returns. The update is skipped if the record or the replication role changes first.
  void set_role(Role role, const std::string& url);
  void set_origin(const std::optional<Origin>& origin);
  // Records the archive's former owner, which has stopped its heartbeats but may still be alive.
  // watched() then returns `owner`, until set_origin() overwrites the record archive-origin.
  void set_silent_owner(const Origin& owner);
  // Implements the command ARCHIVE AS COPY|SUCCESSOR. `url` is the option archive-url, or empty.
  // REQUIRES: all shard locks are held.
  void decide(Role role, const std::string& url, Effects* effects);

 private:
  void post_record(Bytes name, std::string value);

  Server& server_;
  aof::ChangeFeed& feed_;
};

// Returns whether another server is known to hold the writer lock in any of this server's backing
// stores. That lock lets only one server at a time write to the store.
bool is_locked_out(const Server& server);

}  // namespace cobnut::archive
