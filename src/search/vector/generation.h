// One copy of a field's vectors: their records, their directory, and for HNSW their graph.
// A store has a second one only while it is built anew.
//
// The store's mutex guards it. What takes long is handed out as a View or a Job, which a thread
// uses without the mutex. Each holds a pin, so that no slot that it can reach is reused.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/vector/directory.h"
#include "search/vector/grace.h"
#include "search/vector/graph.h"
#include "search/vector/graph_nodes.h"
#include "search/vector/graph_sweep.h"
#include "search/vector/quantizer.h"
#include "search/vector/records.h"

namespace cobnut::search::ann {

class Generation {
 public:
  struct View {
    std::shared_ptr<const void> pin;
    const Records* records;
    std::shared_ptr<const SerialPages> pages;
    const Graph* graph;  // null for FLAT
    uint64_t tail_from;  // the vectors of all lower serials are in the graph
    size_t size, tail;
  };

  // Advances a sweep, or else links one node of the tail.
  struct Job {
    void run(Budget& budget) const {
      sweep ? sweep->advance(budget) : graph->connect(slot, budget);
    }

    std::shared_ptr<const void> pin;
    Graph* graph;
    GraphSweep* sweep;
    Slot slot;
  };

  Generation(const VectorOptions& options, const Quantizer& quantizer);

  void add(uint64_t serial, Bytes code);
  void remove(uint64_t serial);
  // Keeps a code for copy_from(), which cannot use those of another quantizer. Serials may come in
  // any order, and repeatedly. REQUIRES: no View or Job was handed out.
  void stage(uint64_t serial, Bytes code);
  bool can_copy(const Generation& other, uint64_t serial) const {
    return &other.quantizer_ == &quantizer_ || staged_.contains(serial);
  }
  // Adds up to `most` of the other's vectors that are newer than all here. False: none are left.
  bool copy_from(const Generation& other, size_t most);
  bool can_reclaim() const { return retired_.has_ready(); }
  void reclaim(size_t most);  // frees what no View or Job can reach

  View view() const;
  bool has_job() const;
  std::optional<Job> take_job();
  void finish(const Job& job);

  const Quantizer& quantizer() const { return quantizer_; }
  const Directory& directory() const { return directory_; }
  size_t vectors() const { return directory_.size() + staged_.size(); }
  size_t tail() const { return tail_; }
  bool is_half_empty() const;
  size_t bytes();
  // The bytes of records that are not live, or will not be after so many more removals.
  size_t bytes_dead(size_t removals) const;

 private:
  struct Retired {
    Slot slot;
    GraphNodes::OldOwners owners;
  };
  struct Linking {
    uint64_t serial;
    Slot slot;
    bool has_died;
  };

  Slot make_record(Bytes code);
  bool unstage(uint64_t serial);  // false: it was not staged
  void retire(GraphNodes::OldOwners owners);
  void bury(Slot slot);
  bool can_sweep() const;
  Slot take_from_tail();
  std::vector<Linking>::iterator find_linking(Slot slot);

  const Quantizer& quantizer_;
  Records records_;
  Directory directory_;
  std::map<uint64_t, Slot> staged_;
  GraceQueue<Retired> retired_;
  size_t live_ = 0;  // records

  // Only for HNSW.
  std::optional<GraphNodes> nodes_;
  std::optional<Graph> graph_;
  uint64_t waiting_from_ = 0;     // no lower serial has a node at kWaiting
  std::vector<Linking> linking_;  // the jobs that run, by rising serial
  size_t tail_ = 0;               // nodes
  std::vector<Slot> dead_;        // still linked, and not part of the sweep
  std::optional<GraphSweep> sweep_;
  bool is_sweep_taken_ = false;
};

}  // namespace cobnut::search::ann
