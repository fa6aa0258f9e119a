#include "keyspace/mutation.h"

#include <iterator>

namespace cobnut {
namespace {

struct EventRow {
  Event event;
  const char* name;
  char letter;
};

constexpr EventRow kEvents[] = {
    {Event::kNone, "", '-'},
    {Event::kSet, "set", '$'},
    {Event::kAppend, "append", '$'},
    {Event::kSetrange, "setrange", '$'},
    {Event::kIncrby, "incrby", '$'},
    {Event::kDecrby, "decrby", '$'},
    {Event::kIncrbyfloat, "incrbyfloat", '$'},
    {Event::kSetbit, "setbit", '$'},
    {Event::kPfadd, "pfadd", '$'},
    {Event::kDel, "del", 'g'},
    {Event::kExpired, "expired", 'x'},
    {Event::kEvicted, "evicted", 'e'},
    {Event::kExpire, "expire", 'g'},
    {Event::kPersist, "persist", 'g'},
    {Event::kRenameFrom, "rename_from", 'g'},
    {Event::kRenameTo, "rename_to", 'g'},
    {Event::kCopyTo, "copy_to", 'g'},
    {Event::kMoveFrom, "move_from", 'g'},
    {Event::kMoveTo, "move_to", 'g'},
    {Event::kBless, "bless", 'g'},
    {Event::kUnbless, "unbless", 'g'},
    {Event::kRestore, "restore", 'g'},
    {Event::kSortstore, "sortstore", 'l'},
    {Event::kNew, "new", 'n'},
    {Event::kKeymiss, "keymiss", 'm'},
    {Event::kLpush, "lpush", 'l'},
    {Event::kRpush, "rpush", 'l'},
    {Event::kLpop, "lpop", 'l'},
    {Event::kRpop, "rpop", 'l'},
    {Event::kLinsert, "linsert", 'l'},
    {Event::kLset, "lset", 'l'},
    {Event::kLrem, "lrem", 'l'},
    {Event::kLtrim, "ltrim", 'l'},
    {Event::kHset, "hset", 'h'},
    {Event::kHdel, "hdel", 'h'},
    {Event::kHincrby, "hincrby", 'h'},
    {Event::kHincrbyfloat, "hincrbyfloat", 'h'},
    {Event::kHexpire, "hexpire", 'h'},
    {Event::kHpersist, "hpersist", 'h'},
    {Event::kHexpired, "hexpired", 'h'},
    {Event::kSadd, "sadd", 's'},
    {Event::kSrem, "srem", 's'},
    {Event::kSpop, "spop", 's'},
    {Event::kSinterstore, "sinterstore", 's'},
    {Event::kSunionstore, "sunionstore", 's'},
    {Event::kSdiffstore, "sdiffstore", 's'},
    {Event::kSexpire, "sexpire", 's'},
    {Event::kSpersist, "spersist", 's'},
    {Event::kSexpired, "sexpired", 's'},
    {Event::kZadd, "zadd", 'z'},
    {Event::kZincr, "zincr", 'z'},
    {Event::kZrem, "zrem", 'z'},
    {Event::kZremrangebyrank, "zremrangebyrank", 'z'},
    {Event::kZremrangebyscore, "zremrangebyscore", 'z'},
    {Event::kZremrangebylex, "zremrangebylex", 'z'},
    {Event::kZpopmin, "zpopmin", 'z'},
    {Event::kZpopmax, "zpopmax", 'z'},
    {Event::kZinterstore, "zinterstore", 'z'},
    {Event::kZunionstore, "zunionstore", 'z'},
    {Event::kZdiffstore, "zdiffstore", 'z'},
    {Event::kZrangestore, "zrangestore", 'z'},
    {Event::kZexpire, "zexpire", 'z'},
    {Event::kZpersist, "zpersist", 'z'},
    {Event::kZexpired, "zexpired", 'z'},
    {Event::kGeosearchstore, "geosearchstore", 'z'},
    {Event::kGeoradiusstore, "georadiusstore", 'z'},
    {Event::kXadd, "xadd", 't'},
    {Event::kXdel, "xdel", 't'},
    {Event::kXtrim, "xtrim", 't'},
    {Event::kXsetid, "xsetid", 't'},
    {Event::kXgroupCreate, "xgroup-create", 't'},
    {Event::kXgroupCreateconsumer, "xgroup-createconsumer", 't'},
    {Event::kXgroupDelconsumer, "xgroup-delconsumer", 't'},
    {Event::kXgroupDestroy, "xgroup-destroy", 't'},
    {Event::kXgroupSetid, "xgroup-setid", 't'},
    {Event::kXack, "xack", 't'},
    {Event::kXclaim, "xclaim", 't'},
    {Event::kXautoclaim, "xautoclaim", 't'},
    {Event::kXreadgroup, "xreadgroup", 't'},
    {Event::kJsonSet, "json.set", 'd'},
    {Event::kJsonMset, "json.mset", 'd'},
    {Event::kJsonMerge, "json.merge", 'd'},
    {Event::kJsonDel, "json.del", 'd'},
    {Event::kJsonClear, "json.clear", 'd'},
    {Event::kJsonToggle, "json.toggle", 'd'},
    {Event::kJsonNumincrby, "json.numincrby", 'd'},
    {Event::kJsonNummultby, "json.nummultby", 'd'},
    {Event::kJsonNumpowby, "json.numpowby", 'd'},
    {Event::kJsonStrappend, "json.strappend", 'd'},
    {Event::kJsonArrappend, "json.arrappend", 'd'},
    {Event::kJsonArrinsert, "json.arrinsert", 'd'},
    {Event::kJsonArrpop, "json.arrpop", 'd'},
    {Event::kJsonArrtrim, "json.arrtrim", 'd'},
    {Event::kInvalidated, "evicted", 'e'},
    {Event::kLoaded, "", '-'},
    {Event::kOutdated, "", '-'},
    {Event::kMirrored, "loaded", 'g'},
    {Event::kOverwritten, "overwritten", 'o'},
    {Event::kTypeChanged, "type_changed", 'c'},
};

consteval bool in_order() {
  for (size_t i = 0; i < std::size(kEvents); i++) {
    if (static_cast<size_t>(kEvents[i].event) != i) return false;
  }
  return std::size(kEvents) == static_cast<size_t>(Event::kCount);
}
static_assert(in_order(), "each event has its row, in the order of Event");

const EventRow& event_row(Event event) { return kEvents[static_cast<size_t>(event)]; }

}  // namespace

const char* event_name(Event event) { return event_row(event).name; }
char event_letter(Event event) { return event_row(event).letter; }

}  // namespace cobnut
