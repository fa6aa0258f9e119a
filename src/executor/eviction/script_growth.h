// Keeps scripts and functions from growing a map that is full and can free nothing. It finds the
// kind of a call, asks the map's history whether that kind may write, and records what the call has
// done. script_history.h has the rules M4 to M9.
//
// A script is judged at its first write, before that write runs. The scripts of an EXEC are judged
// before the EXEC starts (I36). A map's history ends when a script finds room in the map.
//
// A library such as Dramatiq passes the id of its process to one script for all operations. A
// "worker" is an id with which that script has tried to pop an element, in any map and at any time.
//
// Cost: nothing without limited maps. A script that writes reads the size of each limited map once.
// While a map is full, it also takes that map's mutex up to twice, and weighs each write.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "executor/admission/admission_request.h"
#include "executor/eviction/script_history.h"

namespace cobnut {

// Follows one call of a script. REQUIRES: a shard is held for as long as it lives.
class ScriptGrowth {
 public:
  // `call` has the arguments of EVAL, FCALL or their kin, and `db` is the client's database.
  ScriptGrowth(Server& server, const Args& call, int db) : server_(server), call_(call), db_(db) {}
  ~ScriptGrowth();  // records the call
  ScriptGrowth(const ScriptGrowth&) = delete;
  ScriptGrowth& operator=(const ScriptGrowth&) = delete;

  // Finds the full maps, and the call's kind for each. `first_write` is nullptr inside EXEC, which
  // is judged before any write is known. Returns false if no map is full.
  bool begin(const AdmissionRequest* first_write);
  // Returns and counts the error of the first map that refuses the call. Empty: it may write.
  std::string refusal() const;

  // Call these around each write of the script.
  void before_write(const AdmissionRequest& write);
  void after_write(const AdmissionRequest& write);

 private:
  struct FullMap {
    MapNumber map;
    ScriptKind kind;
    ScriptUse use{};
    int64_t size_before = 0;                           // in `shards_`, before the present write
    std::unordered_map<Position, int64_t> elements{};  // how many each key has gained
  };
  // A key of the present write that is in a full map.
  struct WrittenKey {
    FullMap* full;
    int db;
    Key key;
    bool existed;
    int64_t elements_before;
  };

  int64_t size_in_shards(MapNumber map) const;

  Server& server_;
  const Args call_;
  const int db_;
  bool polls_ = false;  // It has the id of a process, and has tried to pop an element.
  std::vector<FullMap> full_maps_;
  std::vector<WrittenKey> keys_;
  std::vector<const Shard*> shards_;  // the shards of `keys_`, each once
};

// Returns the error for an EXEC with a script that a full map refuses, or an empty string.
std::string refusal_of_queued_scripts(const AdmissionRequest& exec);

}  // namespace cobnut
