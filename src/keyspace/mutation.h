// The interface by which Keyspace notifies its listeners of changes, while the shard is held. It
// calls them once before a key changes, and again with a Mutation afterwards. It also reports
// flushes and swaps of whole databases. Commands change keys only through Keyspace, so no command
// can forget to notify a listener.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/hash.h"

namespace cobnut {

class Entry;

// The Redis keyspace event that announces a change. mutation.cc has a table row for each event.
enum class Event : uint8_t {
  kNone,  // a change that Redis does not announce
  kSet,
  kAppend,
  kSetrange,
  kIncrby,
  kDecrby,
  kIncrbyfloat,
  kSetbit,
  kPfadd,
  kDel,
  kExpired,
  kEvicted,
  kExpire,
  kPersist,
  kRenameFrom,
  kRenameTo,
  kCopyTo,
  kMoveFrom,
  kMoveTo,
  kBless,
  kUnbless,
  kRestore,
  kSortstore,
  kNew,
  kKeymiss,
  kLpush,
  kRpush,
  kLpop,
  kRpop,
  kLinsert,
  kLset,
  kLrem,
  kLtrim,
  kHset,
  kHdel,
  kHincrby,
  kHincrbyfloat,
  kHexpire,
  kHpersist,
  kHexpired,
  kSadd,
  kSrem,
  kSpop,
  kSinterstore,
  kSunionstore,
  kSdiffstore,
  kSexpire,
  kSpersist,
  kSexpired,
  kZadd,
  kZincr,
  kZrem,
  kZremrangebyrank,
  kZremrangebyscore,
  kZremrangebylex,
  kZpopmin,
  kZpopmax,
  kZinterstore,
  kZunionstore,
  kZdiffstore,
  kZrangestore,
  kZexpire,
  kZpersist,
  kZexpired,
  kGeosearchstore,
  kGeoradiusstore,
  kXadd,
  kXdel,
  kXtrim,
  kXsetid,
  kXgroupCreate,
  kXgroupCreateconsumer,
  kXgroupDelconsumer,
  kXgroupDestroy,
  kXgroupSetid,
  kXack,
  kXclaim,
  kXautoclaim,
  kXreadgroup,
  kJsonSet,
  kJsonMset,
  kJsonMerge,
  kJsonDel,
  kJsonClear,
  kJsonToggle,
  kJsonNumincrby,
  kJsonNummultby,
  kJsonNumpowby,
  kJsonStrappend,
  kJsonArrappend,
  kJsonArrinsert,
  kJsonArrpop,
  kJsonArrtrim,
  // The key's row may have changed in its backing store. Clients see this event as an eviction.
  kInvalidated,
  // kLoaded and kOutdated send no keyspace notification.
  kLoaded,    // the key was loaded from a backing store
  kOutdated,  // like kInvalidated, but for an absent key; it is not recorded
  kMirrored,  // It accompanies kLoaded in a mirror. No Mutation has it.
  // These two accompany the event of a command that replaces a value. No Mutation has them.
  kOverwritten,
  kTypeChanged,
  kCount,
};
const char* event_name(Event event);
char event_letter(Event event);  // returns the event's class in notify-keyspace-events

struct Mutation {
  enum class Kind : uint8_t {
    kPut,      // the key has a new value, and perhaps a new expiry time
    kRemoved,  // the key was removed
    kExpiry,   // only the key's expiry time changed
    kNotice,   // an event without a change, such as "expire" after SET EX, or a miss
  };
  Kind kind;
  Event event;
  uint16_t db;
  Key key;            // a view that is valid only during the call
  bool made = false;  // for kPut, whether the change created the key
  // How a kPut is affected by the TTL of the key's map.
  enum class MapTtl : uint8_t {
    kNone,
    kApplied,  // the key got the map's TTL, because the command gave none
    kOwed,     // the key will get the map's TTL when the command ends (Keyspace::restart_ttl())
  };
  MapTtl map_ttl = MapTtl::kNone;
  // Whether the change replaces the key's previous TTL, if it had one. It is meaningful only with
  // maps.
  bool sets_expiry = false;
  // The expired members, for the events hexpired, sexpired and zexpired. They are collected only
  // for the recorder (Keyspace::set_recorder).
  std::span<const std::string> members = {};
  // For kPut and kExpiry, the key's entry after the change. It is valid only during the call, and
  // the recorder does not get it. A collection that has lost its last member appears empty here,
  // and is removed next.
  const Entry* entry = nullptr;
};

enum class ChangedBy : uint8_t {
  kCaller,    // a command, a loader or a backing store changes the key
  kKeyspace,  // the keyspace itself expires or evicts it
};

// A listener is called while the shard is held. It must not wait, lock a shard or change the
// keyspace. It looks keys up with Keyspace::reader(), which never removes one.
class MutationListener {
 public:
  virtual ~MutationListener() = default;
  // Called when a key may be about to change. The Entry is the key's current one, even if it has
  // expired, or nullptr if there is none. The call may be repeated, and the change may never come.
  // One call may cover several changes by the same command. The recorder does not get this call.
  virtual void before_change(int, const Key&, const Entry*, ChangedBy) {}
  // Called when a new key has been added to its table. Its value may still be incomplete. The
  // recorder does not get this call.
  virtual void on_insert(int, const Key&) {}
  virtual void on_mutation(const Mutation&) {}
  // Called before a database is flushed, or before two databases are swapped, so the listener can
  // still look keys up. Each shard makes its own call.
  virtual void on_flush(int) {}
  virtual void on_swap(int, int) {}
  // Called before all databases are flushed. Only the recorder gets this call, instead of one
  // on_flush() for each database.
  virtual void on_flush_all() {}
};

}  // namespace cobnut
