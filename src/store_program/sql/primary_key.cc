#include "store_program/sql/primary_key.h"

#include <map>

#include "base/mutex.h"
#include "store_program/driver.h"
#include "store_program/sql/dialect.h"

namespace cobnut::store_program {
namespace {

using NameList = std::vector<std::string>;

Mutex settled_keys_mutex;
// By table. A process serves one address.
std::map<NameList, NameList> settled_keys GUARDED_BY(settled_keys_mutex);

}  // namespace

Result<NameList> settle_key(const Settings& settings, const NameList& primary) {
  if (primary.empty())
    return Error{"the table has no primary key, so columns must name the key, as in 'id, *'"};
  if (primary.size() > kKeyColumnsMax)
    return Error{"the primary key has more than " + std::to_string(kKeyColumnsMax) + " columns"};
  const MutexLock lock(settled_keys_mutex);
  const NameList& key = settled_keys.try_emplace(settings.table, primary).first->second;
  if (key == primary) return key;
  return Error{"the primary key is no longer " +
               sql_list(key.size(), ", ", [&](size_t i) { return in_quotes(key[i]); }) +
               ", so columns must name the key"};
}

}  // namespace cobnut::store_program
