#include "search_service/aggregations.h"

#include <algorithm>

#include "search/aggregate/pipeline_run.h"

namespace cobnut::search_service {
namespace {

search::ResultTable run_aggregation(SearchTask& task, Coordinator& coordinator,
                                    const IndexPointer& index,
                                    const search::AggregateRequest& request) {
  search::aggregation::PipelineRun run(request.plan->pipeline, index->definition(), task,
                                       request.recipe.table_bytes_max, task.profiler);
  coordinator.feed(index, request, run);
  return run.finish();
}

// These errors may also come from another master.
bool is_about_size(Bytes error) {
  return error == SearchTask::kTooLarge || error == search::kTooManyRows ||
         error == Exchange::kTooLarge;
}

}  // namespace

Cursors::Contents aggregate(SearchTask& task, Coordinator& coordinator, const IndexPointer& index,
                            const search::AggregateRequest& request) {
  if (!request.cursor || request.plan->pipeline.has_groups())
    return {run_aggregation(task, coordinator, index, request)};

  const auto recipe = std::make_shared<const search::Recipe>(request.recipe);
  const size_t bytes_before = task.bytes();
  search::AggregateRequest with_rows = request;
  with_rows.recipe.table_bytes_max = task.indexes.cursors.room_for_rows();
  search::ResultTable table = run_aggregation(task, coordinator, index, with_rows);
  if (!is_about_size(task.error())) return {std::move(table), recipe};

  task.recover(bytes_before);
  search::Recipe for_names = request.recipe;
  for_names.names_only = true;
  const auto parsed = task.check(search::parse_recipe(std::move(for_names), index->definition()));
  if (!parsed) return {};
  return {run_aggregation(task, coordinator, index, *parsed), recipe, false};
}

// The recipe is parsed for each page, since FT.ALTER may have changed the definition.
void complete_page(SearchTask& task, Coordinator& coordinator, const IndexPointer& index,
                   Cursors::Page& page) {
  if (page.recipe != nullptr && page.count > 0) {
    const auto request = task.check(search::parse_recipe(*page.recipe, index->definition()));
    if (!request) return;
    const search::Selection named =
        search::select_page(*request, page.table, page.first, page.count, task);
    if (!task.ok()) return;
    search::ResultRows rows = coordinator.find(index, named, RowAccess::kRetest);
    rows.total = page.table.frame().total;
    page.table = search::rebuild_page(*request, index->definition(), named, std::move(rows), task);
    page.first = 0;
  }
  note_rows(task, coordinator, page.table, page.first, page.count);
}

void note_rows(SearchTask& task, Coordinator& coordinator, const search::ResultTable& table,
               size_t first, size_t count) {
  constexpr size_t kNamesMax = 1024;  // at once
  if (task.client.no_touch) return;
  const search::KeyNames& all = table.names();
  const size_t end = first + std::min(count, beyond(all.size(), first));
  while (first < end && task.ok()) {
    std::vector<std::string> names;
    while (first < end && names.size() < kNamesMax) names.emplace_back(all[first++]);
    coordinator.note_uses(names);
  }
}

}  // namespace cobnut::search_service
