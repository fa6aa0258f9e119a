#include "executor/eviction/script_history.h"

#include <algorithm>

namespace cobnut {

// Returns the kind whose account the call uses. Accounts are never dropped, so a kind that shares
// one keeps sharing it (M7).
ScriptKind ScriptHistory::booked_as(ScriptKind kind) const {
  size_t in_place = 0, of_script = 0;
  for (const Account& account : accounts_) {
    if (account.kind == kind) return kind;
    in_place += account.kind.place == kind.place;
    of_script += account.kind.place == kind.place && account.kind.script == kind.script;
  }
  if (of_script >= kOperationsMax) kind.operation = 0;
  if (of_script == 0 && in_place >= kScriptsMax) kind.script = kind.operation = 0;
  const bool has_place = accounts_.size() < kAccountsMax ||
                         std::ranges::find(accounts_, kind, &Account::kind) != accounts_.end();
  return has_place ? kind : ScriptKind{.names_map = kind.names_map};
}

ScriptHistory::Account* ScriptHistory::find(const ScriptKind& kind) {
  const auto found = std::ranges::find(accounts_, kind, &Account::kind);
  return found == accounts_.end() ? nullptr : &*found;
}

void ScriptHistory::repay(Account& account, int64_t amount) {
  for (int64_t* const debt : {&account.added, &account.moved}) {
    const int64_t part = std::clamp<int64_t>(amount, 0, *debt);
    *debt -= part;
    debts_ -= part;
    amount -= part;
  }
}

// A repayment lowers `debts_`, so no other account is repaid by the same shrinking (M6).
bool ScriptHistory::admits(const ScriptKind& kind, int64_t size, bool may_overdraw) {
  Account* const account = find(booked_as(kind));
  if (account == nullptr) return true;
  if (account->earned > 0) {
    repay(*account, account->mark - (size - debts_));
    account->mark = std::min(account->mark, size - debts_);
  }
  const bool replaces_jobs = account->kind.is_of_worker && items_of_workers_ < kItemsInProgressMax;
  const int64_t earned = replaces_jobs ? kRetryFactor * limit_ : account->earned;
  return account->added < kAddedUnits * unit_ &&
         account->moved < kMovedUnits * unit_ + (may_overdraw ? earned : 0);
}

void ScriptHistory::record(const ScriptKind& kind, const ScriptUse& use, int64_t size) {
  if (kind.is_of_worker) items_of_workers_ += use.items;
  const ScriptKind booked = booked_as(kind);
  Account* account = find(booked);
  if (account == nullptr && use.growth <= 0) return;
  if (account == nullptr) account = &accounts_.emplace_back(Account{.kind = booked});
  if (use.growth > 0) {
    (use.taken > 0 || booked.is_of_worker ? account->moved : account->added) += use.growth;
    debts_ += use.growth;
  } else {
    repay(*account, -use.growth);
  }
  account->earned =
      booked.is_of_worker ? limit_ : std::min(account->earned + use.taken * unit_, limit_);
  account->mark = size - debts_;
}

}  // namespace cobnut
