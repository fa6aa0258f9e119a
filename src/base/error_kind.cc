#include "base/error_kind.h"

#include "base/errors.h"

namespace cobnut {
namespace {

struct ErrorPrefix {
  Bytes prefix;
  ErrorKind kind;
};

// The first row that matches counts. An error that has no row is a client's mistake.
constexpr ErrorPrefix kErrorPrefixes[] = {
    {"MOVED ", ErrorKind::kRedirect},
    {"ASK ", ErrorKind::kRedirect},
    {"REDIRECT ", ErrorKind::kRedirect},
    {"OOM command not allowed when map ", ErrorKind::kMapFull},
    {"OOM the index ", ErrorKind::kIndexMemory},
    {"OOM there is no memory for the stack ", ErrorKind::kResources},
    {"OOM the command needs more memory ", ErrorKind::kResources},
    {"OOM the cold ", ErrorKind::kClient},  // These two would not fit into an empty server either.
    {"OOM the value would take ", ErrorKind::kClient},
    {"OOM subscriptions, ", ErrorKind::kResources},
    {"OOM the code of ", ErrorKind::kResources},
    {"OOM ", ErrorKind::kMemory},
    {"BUSY ", ErrorKind::kBusy},
    {"MISCONF ", ErrorKind::kDisk},
    {"NOREPLICAS ", ErrorKind::kReplicas},
    {"INDETERMINATE ", ErrorKind::kReplicas},
    {"LOADING ", ErrorKind::kLoading},
    {"MASTERDOWN ", ErrorKind::kMasterDown},
    {"CLUSTERDOWN ", ErrorKind::kClusterDown},
    {"READONLY ", ErrorKind::kReadOnly},
    {"TRYAGAIN a master ", ErrorKind::kSearchPeer},
    {"ERR the master ", ErrorKind::kSearchPeer},
    {"TRYAGAIN the master ", ErrorKind::kSearchPeer},
    {"TRYAGAIN no master ", ErrorKind::kSearchPeer},
    {"TRYAGAIN the other masters ", ErrorKind::kSearchPeer},
    {"TRYAGAIN This new master has not reached its stores", ErrorKind::kStore},
    {"TRYAGAIN ", ErrorKind::kTryAgain},
    {"ERR a master lacks the index ", ErrorKind::kSearchPeer},
    {"ERR the nodes have different versions ", ErrorKind::kSearchPeer},
    {"Timeout limit ", ErrorKind::kTimeout},
    {err::kStoreOnReplica, ErrorKind::kReadOnly},
    {"STORE this key is not in memory", ErrorKind::kClient},
    {"STORE this write needs the key's row ", ErrorKind::kClient},
    {"STORE the row has a number ", ErrorKind::kClient},
    {"STORE ", ErrorKind::kStore},
    {"TIER ", ErrorKind::kTier},
    {err::kNoThread, ErrorKind::kResources},
};

// A database that works has refused this row, for example because of a constraint.
bool tells_of_refused_row(Bytes text) {
  return text.ends_with(err::kRowNotStored) || text.ends_with(err::kOtherRowsMayBeStored);
}

}  // namespace

ErrorKind kind_of_error(Bytes text) {
  if (text.starts_with(err::kExecRefused)) text.remove_prefix(err::kExecRefused.size());
  if (text.empty()) return ErrorKind::kClient;
  for (const auto& [prefix, kind] : kErrorPrefixes) {
    if (text[0] != prefix[0] || !text.starts_with(prefix)) continue;
    return kind == ErrorKind::kStore && tells_of_refused_row(text) ? ErrorKind::kClient : kind;
  }
  return ErrorKind::kClient;
}

}  // namespace cobnut
