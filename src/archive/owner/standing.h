// Standing tells what the data of this server may do to an archive and to their stores. Two replica
// set records hold that, so restarts, replicas and successors all know it (L10):
//
//   archive-role    "promoted", "guest", or "copy" or "successor" and a URL. An owner has none.
//   archive-origin  Restored data have it until they have succeeded their original. So has any
//                   other copy that must not write to its stores. A successor keeps it, marked as
//                   silent, until it has its names in those stores.
//
// Any thread.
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
  kOwner,      // It archives at once, if its data have passed through the archive.
  kPromoted,   // REPLICAOF NO ONE has made it a master. It waits while its old master leads.
  kGuest,      // It waits until the owner is gone, and becomes a copy if the owner is alive.
  kCopy,       // It never archives there.
  kSuccessor,  // An operator has told it to archive at once.
};

// The archive from which the data were restored.
struct Origin {
  bool is_copy = false;  // Otherwise it is not known yet whether the original is alive.
  std::string shard;     // The original writes to the archive of this shard.
  std::string history;   // The data are from this one. It is empty unless they are restored.
  BucketPlace place;

  static Origin of_copy(const std::string& url) { return {true, "", "", {{"url", url}}}; }
  const std::string& url() const { return place.at("url"); }
  std::string encode() const;
  static std::optional<Origin> decode(Bytes text);
};

// Returns the records with which a restored log ends. `role` is kGuest, kCopy or kSuccessor.
std::string records_of_restore(Role role, Origin origin);

// Returns the histories that the server's data have passed through, the newest first.
std::vector<std::string> lineage_of(const Server& server);
constexpr Bytes kLineageRecord = "archive-history";

class Standing {
 public:
  Standing(Server& server, aof::ChangeFeed& feed) : server_(server), feed_(feed) {}

  Role role_at(const std::string& url) const;
  std::optional<Origin> origin() const;
  // Returns the server whose signs of life can still make these data a copy. That is an original
  // whose fate is unknown, or a silent owner that may hold a name in a store.
  std::optional<Origin> watched() const;

  // These three take effect soon, unless the record or the server's role changes before that.
  void set_role(Role role, const std::string& url);
  void set_origin(const std::optional<Origin>& origin);
  void set_silent_owner(const Origin& owner);  // set_origin() replaces it.
  // Carries out ARCHIVE AS. `url` is empty without archive-url. REQUIRES: all shards are held.
  void decide(Role role, const std::string& url, Effects* effects);

 private:
  void post_record(Bytes name, std::string value);

  Server& server_;
  aof::ChangeFeed& feed_;
};

// Returns whether another server is known to hold a name of this one in a store.
bool is_locked_out(const Server& server);

}  // namespace cobnut::archive
