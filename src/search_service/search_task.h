// The task of one FT command. It is also the budget of its query, so the engine's steps yield, and
// both share one failure (X5). A task that writes has no deadline. The others begin with
// search-timeout. Owner: the thread of the command.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "executor/admission/admission_request.h"
#include "executor/tasks/task.h"
#include "search/budget.h"
#include "search_service/indexes.h"

namespace cobnut::search {
class Profiler;
}

namespace cobnut::search_service {

class SearchTask final : public Task, public search::Budget {
 public:
  using Body = void (*)(SearchTask& task, Args args, Reply& reply);
  SearchTask(Context& cx, Args args, Body body);

  Indexes& indexes = Indexes::of(server);
  search::Profiler* profiler = nullptr;  // only for FT.PROFILE

  using Budget::ok;
  void fail(std::string error) override { Budget::fail(std::move(error)); }
  const std::string& error() const override { return Budget::error(); }
  bool is_slice_over() const override;

  // -- permissions
  bool may_use(const search::Definition& definition, acl::KeyNeeds needs) const;
  // Fails without them. Each later slice asks again (I35).
  bool require(const search::Definition& definition, acl::KeyNeeds needs);

  // From now on the task fails when this index is dropped.
  void depend_on(IndexPointer index) { index_ = std::move(index); }

  // -- memory (X8). A step() outside of a shard yields until bytes() fit into the QueryBudget.
  // Between these two calls it does not, since the task has something that others may wait for.
  void defer_charges();
  void resume_charges();
  // Yields until no other query's memory can make this one wait. REQUIRES: as await()
  void await_exemption();

  // Changes the catalog while all shards are locked, and the indexes with it.
  bool edit_catalog(const std::function<void(IndexCatalog&)>& edit);
  void put_entry(IndexCatalog& catalog, CatalogEntry entry);  // It sets the version. For `edit`.

 private:
  void perform(Reply& reply) override;
  void recheck() override;
  void before_lock() override { charge_memory(); }
  void checkpoint() override;
  bool check_permissions();
  void charge_memory();
  void await_memory(size_t wanted, bool needs_exemption);

  const Body body_;
  const QueryBudget::Kind memory_kind_;
  QueryBudget::Charge memory_{server.query_budget, memory_kind_, began_us()};
  bool defers_charges_ = false;
  std::vector<std::string> prefixes_;  // set by require()
  acl::KeyNeeds needs_ = 0;
  IndexPointer index_;  // set by depend_on()
};

}  // namespace cobnut::search_service
