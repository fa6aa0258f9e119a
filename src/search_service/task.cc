#include "search_service/task.h"

#include "base/clock.h"
#include "clients/client_line.h"
#include "executor/admission/access_check.h"
#include "executor/tier/loop_reads.h"

namespace cobnut::search_service {
namespace {

class TaskInPlace final : public Task {
 public:
  TaskInPlace(Context& cx, Args args) : Task(cx, cx.client, args), cx_(cx) {}

  void reply(Body body) {
    Output output;
    perform(body, output);
    if (Effects* const effects = cx_.keys.effects();
        effects != nullptr && effects->has_weaker_maps())
      effects->note_touched(kAwaitsBoth);
    if (!ok()) return cx_.reply.error(error());
    for (const Output::Segment* at = output.segments(); at != nullptr; at = at->next)
      cx_.reply.output().append({at->data, at->size});
  }

 private:
  void checkpoint() override {
    charge_memory();
    check_deadline(monotonic_clock_ms());
  }
  int64_t now_ms() const override { return cx_.keys.now_ms(); }
  HomeLoop* home() const override { return nullptr; }
  bool await(Signal& signal, int64_t) override { return signal.has_fired(); }
  bool admit() override { return ok(); }  // I36
  bool is_slice_over() const override { return false; }
  const Effects* own_changes() const override { return cx_.keys.effects(); }

  bool hold(std::span<Shard* const>, const Step& step) override {
    if (ok()) step(cx_.keys.effects());
    return ok();
  }
  bool share(std::span<Shard* const> shards, const ReadStep& step) override {
    if (ok()) step(shards);
    return ok();
  }

  Context& cx_;
};

bool runs_in_place(const Context& cx) {
  return cx.client.never_waits || cx.session->info().home == nullptr;
}

// A task that writes has no deadline, so it does not wait. Only FT._NODE has kSystem.
QueryBudget::Kind memory_kind_of(const Context& cx) {
  if (runs_in_place(cx) || (cx.spec.flags & kWrite)) return QueryBudget::Kind::kCommand;
  return (cx.spec.flags & kSystem) ? QueryBudget::Kind::kPart : QueryBudget::Kind::kQuery;
}

}  // namespace

void Task::run(Context& cx, Args args, Body body) {
  if (runs_in_place(cx)) return TaskInPlace(cx, args).reply(body);
  run_on_fiber(cx, args, body);
}

Task::Task(const Context& cx, const Client& its_client, Args args)
    : server(cx.server),
      client(its_client),
      request_{cx.session, &cx.spec, args},
      began_us_(monotonic_clock_us()),
      memory_kind_(memory_kind_of(cx)) {
  grant(memory_.bytes_covered());
  if (!(cx.spec.flags & kWrite))
    set_timeout(static_cast<uint64_t>(server.options.current().search_timeout));
}

void Task::perform(Body body, Output& output) {
  output.set_limit(2 * kBytesMax);  // its rows, and the protocol around them
  output.open(nullptr);
  Reply reply(output, client.resp);
  body(*this, request_.args, reply);
  output.close();
  if (output.is_cut()) fail("ERR the result is too large for a reply");
}

// ---- time

void Task::set_timeout(uint64_t ms) {
  deadline_ms_ =
      ms == 0 || ms > INT32_MAX ? INT64_MAX : began_us_ / 1000 + static_cast<int64_t>(ms) + 1;
}

int64_t Task::elapsed_us() const { return monotonic_clock_us() - began_us_; }

void Task::check_deadline(int64_t clock_ms) {
  if (clock_ms >= deadline_ms_) fail("Timeout limit was reached");
}

// ---- memory

void Task::charge_memory() {
  if (ok() && !defers_charges_) await_memory(bytes(), false);
}

void Task::defer_charges() {
  defers_charges_ = true;
  grant(SIZE_MAX);
}

void Task::resume_charges() {
  defers_charges_ = false;
  grant(memory_.bytes_covered());
}

void Task::await_exemption() { await_memory(memory_.bytes_covered() + 1, true); }

// It polls, so a command that frees memory inside a shard has nobody to wake.
void Task::await_memory(size_t wanted, bool needs_exemption) {
  constexpr int64_t kPollMs = 5;
  if (memory_kind_ == QueryBudget::Kind::kCommand) {
    memory_.set(wanted);
  } else {
    while (ok() && !memory_.try_set(wanted, needs_exemption ? 0 : server.query_memory_limit())) {
      Signal never;
      await(never, monotonic_clock_ms() + kPollMs);
    }
  }
  grant(memory_.bytes_covered());
}

// ---- permissions

bool Task::may_use(const search::Definition& definition, acl::KeyNeeds needs) const {
  return may_use_prefixes({request_, client, server}, definition.prefixes, needs);
}

bool Task::require(const search::Definition& definition, acl::KeyNeeds needs) {
  prefixes_ = definition.prefixes;
  needs_ = needs;
  return check_permissions();
}

bool Task::check_permissions() {
  if (!ok() || prefixes_.empty() || may_use_prefixes({request_, client, server}, prefixes_, needs_))
    return ok();
  const char* const context = client.in_script ? "lua" : client.never_waits ? "multi" : "toplevel";
  server.users.denials.add(
      acl::Reason::kKey, context, prefixes_[0] + "*", server.users.newest_of(*client.info)->name(),
      client_line(server.clients, *client.info, request_.session, monotonic_clock_ms()),
      wall_clock_ms());
  fail("NOPERM User does not have the required permissions to query the index");
  return false;
}

// ---- cold values

void Task::load(const ReadAhead& ahead) {
  if (ahead.empty() || !ok()) return;
  home()->cold->begin(ahead);
  await(*ahead.signal());
}

// ---- the catalog

void Task::check_index() {
  if (index_ != nullptr && index_->lifecycle() == LiveIndex::Lifecycle::kDropped)
    fail("TRYAGAIN the index was dropped meanwhile, or its keys were replaced");
}

bool Task::edit_catalog(const std::function<void(IndexCatalog&)>& edit) {
  return hold(server.shards.all(), [&](Effects* effects) {
    edit(indexes.catalog(effects));
    indexes.follow_options();  // before a backfill can begin
    may_yield() ? indexes.follow_command() : indexes.follow();
  });
}

}  // namespace cobnut::search_service
