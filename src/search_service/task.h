// One FT command while it runs. Its body is straight code, and is the same in both ways to run:
//
//   on a fiber   A client has sent it. It holds no shard between its steps, and rests whenever it
//                waits or has used up its slice (fiber_task.cc).
//   in place     EXEC, a script or a replay holds all shards for it. It never rests (task.cc).
//
// The first failure is kept, and becomes the reply in place of all that was written (X5).
// Owner: the thread of the command.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "command_api/command.h"
#include "executor/admission/admission_request.h"
#include "search/budget.h"
#include "search_service/indexes.h"

namespace cobnut::search_service {

class Task : public search::Budget {
 public:
  using Body = void (*)(Task& task, Args args, Reply& reply);
  // The whole function of a row with kSearches.
  static void run(Context& cx, Args args, Body body);

  Server& server;
  Indexes& indexes = Indexes::of(server);
  const Client& client;
  const Request& request() const { return request_; }

  // Gives the value of a result, or fails with its error.
  template <typename T>
  std::optional<T> check(Result<T> result) {
    if (result.ok()) return std::move(*result);
    fail(result.error());
    return std::nullopt;
  }

  // -- time. A task that writes has no deadline, and the others begin with search-timeout
  void set_timeout(uint64_t ms);                        // from the beginning; 0: none
  int64_t deadline_ms() const { return deadline_ms_; }  // monotonic; INT64_MAX: none
  int64_t elapsed_us() const;
  virtual int64_t now_ms() const = 0;  // Unix

  // -- permissions
  bool may_use(const search::Definition& definition, acl::KeyNeeds needs) const;
  // Fails without them. Each later slice asks again (I35).
  bool require(const search::Definition& definition, acl::KeyNeeds needs);

  // From now on the task fails when this index is dropped. Each rest and admit() check that.
  void depend_on(IndexPointer index) { index_ = std::move(index); }

  // -- waiting
  virtual HomeLoop* home() const = 0;  // nullptr: it runs in place
  bool may_yield() const { return home() != nullptr; }
  // Rests until the signal fires, until this monotonic time, or until the task fails. True: it has
  // fired. REQUIRES: may_yield(), outside of a shard.
  virtual bool await(Signal& signal, int64_t until_ms) = 0;
  bool await(Signal& signal) { return await(signal, INT64_MAX); }
  void load(const ReadAhead& ahead);  // rests until they have ended. REQUIRES: as await(), or none
  // The request waits and is judged as at its start. False: the task has failed, as for all below.
  virtual bool admit() = 0;

  // -- memory (X8). A step() outside of a shard rests until bytes() fit into the QueryBudget
  // Between these two it does not, since it holds something that others may wait for.
  void defer_charges();
  void resume_charges();
  // Rests until no other query's memory can make this one wait. REQUIRES: as await()
  void await_exemption();

  // -- shards. `step` runs once the request is admitted there. It does not rest
  using Step = std::function<void(Effects*)>;
  virtual bool hold(std::span<Shard* const> shards, const Step& step) = 0;
  // `step` gets the first of these shards, and the next ones up to one that is busy.
  using ReadStep = std::function<void(std::span<Shard* const>)>;
  virtual bool share(std::span<Shard* const> shards, const ReadStep& step) = 0;
  virtual bool is_slice_over() const = 0;  // a long step asks, and goes on in another
  // The changes of its transaction, which no index has heard yet. nullptr: there are none.
  virtual const Effects* own_changes() const = 0;

  // Changes the catalog while all shards are held, and the indexes with it.
  bool edit_catalog(const std::function<void(IndexCatalog&)>& edit);

 protected:
  Task(const Context& cx, const Client& its_client, Args args);

  void perform(Body body, Output& output);
  void check_deadline(int64_t clock_ms);
  bool check_permissions();
  void check_index();
  void charge_memory();  // It may rest. REQUIRES: outside of a shard, or in place

 private:
  void await_memory(size_t wanted, bool needs_exemption);

  const Request request_;
  const int64_t began_us_;
  const QueryBudget::Kind memory_kind_;
  QueryBudget::Charge memory_{server.query_budget, memory_kind_, began_us_};
  bool defers_charges_ = false;
  int64_t deadline_ms_ = INT64_MAX;
  std::vector<std::string> prefixes_;  // of require()
  acl::KeyNeeds needs_ = 0;
  IndexPointer index_;  // of depend_on()
};

void run_on_fiber(Context& cx, Args args, Task::Body body);  // for Task::run()

}  // namespace cobnut::search_service
