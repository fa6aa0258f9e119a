#include "search_service/search_task.h"

#include "base/clock.h"
#include "clients/client_line.h"
#include "executor/admission/access_check.h"
#include "memory/reservation.h"

namespace cobnut::search_service {
namespace {

// A task that writes has no deadline, so it does not wait. Only FT._NODE has kSystem.
QueryBudget::Kind memory_kind_of(const Context& cx) {
  if (!Task::can_yield(cx) || (cx.spec.flags & kWrite)) return QueryBudget::Kind::kCommand;
  return (cx.spec.flags & kSystem) ? QueryBudget::Kind::kPart : QueryBudget::Kind::kQuery;
}

}  // namespace

// The reply has room for the rows, and for the protocol around them.
SearchTask::SearchTask(Context& cx, Args args, Body body)
    : Task(cx, args,
           {.work = "a query", .role_error_code = "TRYAGAIN", .reply_bytes_max = 2 * kBytesMax}),
      body_(body),
      memory_kind_(memory_kind_of(cx)) {
  grant(memory_.bytes_covered());
  if (!(cx.spec.flags & kWrite))
    set_timeout(static_cast<uint64_t>(server.options.current().search_timeout));
}

// The AOF hears of a change before the indexes do. So all that the reply shows is appended (I28).
void SearchTask::perform(Reply& reply) {
  body_(*this, request().args, reply);
  if (may_yield()) {
    if (ok()) need_all_changes(session(), server);
  } else if (effects() != nullptr && effects()->has_weaker_maps()) {
    effects()->note_touched(kAwaitsAll);
  }
}

// At first it takes a closed socket for `echo ... | nc`, which wants the reply.
void SearchTask::recheck() {
  const bool only_reads = !(request().spec->flags & kWrite);
  if (only_reads && session().has_peer_left() && elapsed_us() > kClientCheckMs * 1000)
    fail(kClientLeft);
  check_permissions();
  if (index_ != nullptr && index_->lifecycle() == LiveIndex::Lifecycle::kDropped)
    fail("TRYAGAIN the index was dropped meanwhile, or its keys were replaced");
}

void SearchTask::checkpoint() {
  if (is_in_step()) return;
  charge_memory();
  may_yield() ? yield_if_slice_over() : check_deadline();
}

bool SearchTask::is_slice_over() const {
  return (may_yield() && is_overdrawn()) || Task::is_slice_over();
}

// ---- memory

void SearchTask::charge_memory() {
  if (ok() && !defers_charges_) await_memory(bytes(), false);
}

void SearchTask::defer_charges() {
  defers_charges_ = true;
  grant(SIZE_MAX);
}

void SearchTask::resume_charges() {
  defers_charges_ = false;
  grant(memory_.bytes_covered());
}

void SearchTask::await_exemption() { await_memory(memory_.bytes_covered() + 1, true); }

// It polls, so a command that frees memory inside a shard has nobody to wake.
void SearchTask::await_memory(size_t wanted, bool needs_exemption) {
  constexpr int64_t kPollMs = 5;
  const size_t covered = memory_.bytes_covered();
  if (memory_kind_ == QueryBudget::Kind::kCommand) {
    memory_.set(wanted);
  } else {
    while (ok() && !memory_.try_set(wanted, needs_exemption ? 0 : server.query_memory_limit())) {
      Signal never;
      await(WaitKind::kMemory, never, monotonic_clock_ms() + kPollMs);
    }
  }
  // A query counts its memory while it writes it, so the reservation ends at once.
  const size_t added = memory_.bytes_covered() - std::min(memory_.bytes_covered(), covered);
  if (!(request().spec->flags & kWrite) && !MemoryReservation(covered).take(added))
    fail(no_spare_memory_error());
  grant(memory_.bytes_covered());
}

// ---- permissions

bool SearchTask::may_use(const search::Definition& definition, acl::KeyNeeds needs) const {
  return may_use_prefixes({request(), client, server}, definition.prefixes, needs);
}

bool SearchTask::require(const search::Definition& definition, acl::KeyNeeds needs) {
  prefixes_ = definition.prefixes;
  needs_ = needs;
  return check_permissions();
}

bool SearchTask::check_permissions() {
  if (!ok() || prefixes_.empty() ||
      may_use_prefixes({request(), client, server}, prefixes_, needs_))
    return ok();
  const char* const context = client.in_script ? "lua" : client.never_waits ? "multi" : "toplevel";
  server.users.denials.add(
      acl::Reason::kKey, context, prefixes_[0] + "*", server.users.newest_of(*client.info)->name(),
      client_line(server.clients, *client.info, request().session, monotonic_clock_ms()),
      wall_clock_ms());
  fail("NOPERM User does not have the required permissions to query the index");
  return false;
}

// ---- the catalog

bool SearchTask::edit_catalog(const std::function<void(IndexCatalog&)>& edit) {
  return with_lock(server.shards.all(), [&](Effects* effects) {
    edit(indexes.catalog(effects));
    may_yield() ? indexes.follow_command() : indexes.follow();
  });
}

void SearchTask::put_entry(IndexCatalog& catalog, CatalogEntry entry) {
  entry.version = client.replays ? CatalogEntry::kFromRedis : catalog.next_version();
  const std::string name = entry.argv[0];
  if (ok()) check(catalog.put(name, std::move(entry)));
}

}  // namespace cobnut::search_service
