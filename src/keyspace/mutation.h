// How Keyspace tells its listeners of changes, while the shard is held: once before a key changes,
// and with a record afterwards. Commands change keys only through Keyspace, so none can forget to
// tell a listener. The same holds for whole databases.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/hash.h"

namespace cobnut {

class Entry;

// The keyspace event of Redis that a change is announced as. mutation.cc has a row for each.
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
  kInvalidated,  // its row may have changed in its store. It is announced as an eviction
  // These two are not announced.
  kLoaded,    // from a store
  kOutdated,  // the same as kInvalidated, for an absent key. It gets no record
  kCount,
};
const char* event_name(Event event);
char event_letter(Event event);  // what notify-keyspace-events calls its kind

struct Mutation {
  enum class Kind : uint8_t {
    kPut,      // the key has this value (and expiry)
    kRemoved,  // the key is gone
    kExpiry,   // only its expiry changed
    kNotice,   // no change: a second event for one (SET EX: "expire"), or a key that is not there
  };
  Kind kind;
  Event event;
  uint16_t db;
  Key key;            // a view, valid during the call
  bool made = false;  // kPut: there was no such key before
  // kPut: what the TTL of the key's map means for this change.
  enum class MapTtl : uint8_t {
    kNone,
    kApplied,  // the key has got it, although the command has given none
    kOwed,     // the key gets it when the command ends: Keyspace::restart_ttl()
  };
  MapTtl map_ttl = MapTtl::kNone;
  bool sets_expiry = false;  // with maps: the expiry from before, if any, no longer counts
  // The members that have expired, with the events hexpired, sexpired and zexpired. Only the
  // recorder is told them (Keyspace::set_recorder).
  std::span<const std::string> members = {};
  // kPut and kExpiry: the key as it is now, valid during the call. The recorder does not get it. A
  // collection that has lost its last member is shown empty, and is removed next.
  const Entry* entry = nullptr;
};

enum class ChangedBy : uint8_t {
  kCaller,    // a command, a loader, a store
  kKeyspace,  // expiry or eviction
};

// Is called while the shard is held. It may not wait, lock a shard or change the keyspace. It
// looks keys up by Keyspace::reader(), which removes none.
class MutationListener {
 public:
  virtual ~MutationListener() = default;
  // The key may be about to change. The entry is the one that it has, even if that has expired, or
  // nullptr. The call may be repeated, and the change may not come. One call may serve several
  // changes by the same command. The recorder is not told.
  virtual void before_change(int, const Key&, const Entry*, ChangedBy) {}
  // The key was absent, and is in its table from now on. Its value may still be incomplete. The
  // recorder is not told.
  virtual void on_insert(int, const Key&) {}
  virtual void on_mutation(const Mutation&) {}
  // All keys of a database are about to go, or two databases to change places. These are called
  // before it happens: the listener may look keys up. Every shard tells of its part.
  virtual void on_flush(int) {}
  virtual void on_swap(int, int) {}
  // All databases are about to lose their keys. Only the recorder is told so, instead of on_flush()
  // for each of them.
  virtual void on_flush_all() {}
};

}  // namespace cobnut
