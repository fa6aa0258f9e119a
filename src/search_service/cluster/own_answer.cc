#include "search_service/cluster/own_answer.h"

#include <algorithm>

#include "base/clock.h"
#include "base/stable_hash.h"
#include "search/aggregate/aggregate_plan.h"
#include "search_service/coordinator.h"
#include "search_service/index_view.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"

namespace cobnut::indexing {
namespace {

// Names the slots and targets in the answer. Returns the slots whose keys count.
search::Slots note_slots(const ClusterState& state, Answer& answer) {
  search::Slots counted;
  for (uint32_t first = 0, end = 0; first < kSlots; first = end) {
    const SlotState run = state.slots.state(end++);
    while (end < kSlots && state.slots.state(end) == run) end++;
    if (is_owned(run))
      answer.slots.push_back({static_cast<uint16_t>(first), static_cast<uint16_t>(end - 1)});
    if (is_owned(run) || run == SlotState::kImporting)
      counted |= ~search::Slots() >> (kSlots - (end - first)) << first;
  }
  const std::shared_ptr<const ClusterView> view = state.cluster->view();
  for (const OpenSlot& open : view->open_slots) {
    const std::string& node = view->nodes[open.node].id;
    if (!open.is_importing && std::ranges::count(answer.targets, node) == 0)
      answer.targets.push_back(node);
  }
  return counted;
}

bool has_fields_of(const Question& question, const search::Definition& definition) {
  using enum search::FieldType;
  const auto is = [&](search::FieldNumber field, search::FieldType type) {
    return field < definition.fields.size() && definition.fields[field].type == type;
  };
  if (question.kind == Question::Kind::kListTags) return is(question.tag_field, kTag);
  return std::ranges::all_of(question.selection.filters, [&](const search::FieldFilter& filter) {
    return is(filter.field, kNumeric) || is(filter.field, kGeo);
  });
}

// nullptr: the task has failed.
IndexPointer asked_index(Task& task, const Listing& listing, const Question& question) {
  if (const Listing::Named* const named = listing.find(question.index)) {
    const bool needs_no_more = named->previous != nullptr && named->index->is_backfilling() &&
                               question.field_count <= named->previous->definition().fields.size();
    IndexPointer index = needs_no_more ? named->previous : named->index;
    if (has_fields_of(question, index->definition())) return index;
  }
  task.fail("ERR a master lacks the index or one of its fields: see its log");
  return nullptr;
}

void compare_entries(Task& task, const Question& question, Answer& answer) {
  EntriesByHash entries = own_entries(task.server);
  for (const auto& [hash, entry] : entries) answer.hashes.push_back(hash);
  for (const uint64_t hash : question.hashes) {
    if (task.step()) entries.erase(hash);
  }
  for (auto& [hash, entry] : entries) answer.entries.push_back(std::move(entry));
}

void aggregate_part(Task& task, const Question& question, const IndexPointer& index,
                    const search::Slots& slots, Answer& answer) {
  size_t owned = 0;
  for (const SlotRange& range : answer.slots) owned += range.last - range.first + 1;
  if (owned < slots.count()) return;  // it imports the others
  search::Recipe recipe = question.recipe;
  recipe.defaults = question.selection.options;
  const auto request = task.check(search::parse_recipe(std::move(recipe), index->definition()));
  if (!request) return;
  search::aggregation::PipelineRun run(request->plan->pipeline, index->definition(), task,
                                       request->recipe.table_bytes_max);
  const auto add = [&](search::Rows rows) { run.add(std::move(rows)); };
  IndexView(task, index).stream(request->plan->selection, &slots, add);
  answer.part = run.finish_part();
}

void carry_out(Task& task, const Question& question, const IndexPointer& index,
               const search::Slots& slots, Answer& answer) {
  switch (question.kind) {
    case Question::Kind::kFind:
      answer.rows = IndexView(task, index).find(question.selection, &slots, Access::kReturn);
      break;
    case Question::Kind::kLook:
      answer.rows = IndexView(task, index).find(question.selection, &slots, Access::kLook);
      break;
    case Question::Kind::kRetest:
      answer.rows = IndexView(task, index).find(question.selection, &slots, Access::kRetest);
      break;
    case Question::Kind::kAggregate:
      aggregate_part(task, question, index, slots, answer);
      break;
    case Question::Kind::kNoteUses:
      if (question.selection.in_keys) touch_keys(task, *question.selection.in_keys);
      break;
    case Question::Kind::kListTags:
      answer.tags = IndexView(task, index).tag_values(question.tag_field, &slots);
      break;
    case Question::Kind::kReport: {
      Reach::Report report = Reach(task).report(index);
      answer.stats = report.stats;
      answer.state = std::move(report.state);
      break;
    }
    case Question::Kind::kRemoveDocuments:
      Reach(task).remove_documents(index->definition());
      break;
    case Question::Kind::kCompare:
      compare_entries(task, question, answer);
      break;
    case Question::Kind::kMerge:
    case Question::Kind::kMergeChange:
      if (!merge_entries(task, question)) answer.slots.clear();
  }
}

}  // namespace

// The slots are noted before the snapshot is taken, so that has all keys that came with them.
Answer own_answer(Task& task, const Question& question) {
  const ClusterState& state = task.server.cluster;
  const std::shared_ptr<const Listing> listing = task.indexes.listing();
  Answer answer{.digest = listing->digest};
  if (question.is_about_index() && question.digest != answer.digest) return answer;
  const IndexPointer index =
      question.is_about_index() ? asked_index(task, *listing, question) : nullptr;
  // MIGRATE can empty many slots during a backfill. So a query waits for that first.
  if (task.ok() && task.may_rest() && index != nullptr && question.is_query() &&
      index->is_backfilling()) {
    const IndexView waited(task, index);
  }
  if (!task.admit()) return answer;

  const uint32_t key_losses = state.key_losses.load();
  carry_out(task, question, index, note_slots(state, answer), answer);
  if (state.key_losses.load() != key_losses) answer.slots.clear();
  if (task.may_rest() && state.is_down.load()) task.fail(std::string(err::kClusterDown));
  return answer;
}

// ---- the catalog

uint64_t hash_of(const EncodedEntry& entry) {
  return murmur64(entry.second, murmur64(entry.first, 0));
}

EntriesByHash own_entries(Server& server) {
  EntriesByHash entries;
  for (const Catalog catalog(server); const auto& [name, entry] : catalog.entries()) {
    EncodedEntry encoded{name, entry.encode()};
    const uint64_t hash = hash_of(encoded);
    entries.emplace(hash, std::move(encoded));
  }
  return entries;
}

// A query merges too, and its admission does not know that it writes.
bool merge_entries(Task& task, const Question& merge) {
  Server& server = task.server;
  bool may_write = false;
  task.hold(server.shards.all(), [&](Effects* effects) {
    may_write = !server.replication.is_replica.load() && !server.holds_writes(monotonic_clock_ms());
    if (!may_write) return;
    Catalog& catalog = task.indexes.catalog(effects);
    for (const auto& [name, text] : merge.entries) {
      std::optional<CatalogEntry> entry = CatalogEntry::decode(text);
      // A full catalog leaves the entry out. An error would stop the drop that makes room.
      if (entry && (entry->is_tombstone() || entry->words[0] == name))
        static_cast<void>(catalog.merge(name, std::move(*entry)));
    }
    const bool is_change = merge.kind == Question::Kind::kMergeChange;
    is_change ? task.indexes.follow_command() : task.indexes.follow();
  });
  return may_write;
}

}  // namespace cobnut::indexing
