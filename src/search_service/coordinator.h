// Gathers the results of a search command. This class answers from this node, and its subclass in
// search_service/cluster asks all masters. So the commands themselves know nothing of clusters.
// Owner: the task. Any error fails the task.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "search/aggregate/pipeline_run.h"
#include "search/run/selection.h"
#include "search_service/index_view.h"
#include "search_service/search_task.h"

namespace cobnut::search_service {

class Coordinator {
 public:
  explicit Coordinator(SearchTask& task) : task_(task) {}
  virtual ~Coordinator() = default;

  // Call it before changing or listing the catalog, and when an index is not found there.
  virtual void pull_catalog() {}
  virtual bool may_be_behind() const { return false; }  // a query then pulls it too
  virtual void push_catalog() {}                        // after a command has changed it

  virtual search::ResultRows find(const IndexPointer& index, const search::Selection& selection,
                                  RowAccess access);
  // Gives the run all its input. No key counts as used.
  virtual void feed(const IndexPointer& index, const search::AggregateRequest& request,
                    search::aggregation::PipelineRun& run);
  virtual void note_uses(const std::vector<std::string>& keys) { touch_keys(task_, keys); }
  virtual std::vector<std::string> tag_values(const IndexPointer& index, search::FieldNumber field);

  struct Report {
    search::IndexStats stats;
    search::IndexState state;
  };
  virtual Report report(const IndexPointer& index);

  // Removes the keys that the index has, as MAP.CLEAR does: a DEL would delete rows of a store, and
  // a mirror keeps its keys (F16).
  virtual void remove_documents(const search::Definition& definition);

 protected:
  SearchTask& task_;
};

std::unique_ptr<Coordinator> make_coordinator(SearchTask& task);

// Whether this definition of the catalog is the index's. The catalog has no types of columns.
bool is_defined_as(const LiveIndex& index, search::Definition definition);

// The index with this name or alias. During the backfill of FT.ALTER it is the previous one, if
// these arguments of a query cannot mean a new field. nullptr: there is none.
IndexPointer index_for(const Indexes& indexes, Bytes name, std::span<const Bytes> query = {});

}  // namespace cobnut::search_service
