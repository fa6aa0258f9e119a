#include "store_drivers/sql/table_graph.h"

namespace cobnut::store_drivers {

TableGraph::Names TableGraph::reached_by_delete(const std::string& table) const {
  const Names deleted = closure({table}, {"cascade", "part"});
  Names reached = closure(children(deleted, "cascade"), {"part"});
  reached.merge(closure(children(deleted, "set"), {"update", "part"}));
  return reached;
}

TableGraph::Names TableGraph::children(const Names& tables, const char* fact) const {
  Names all;
  for (const std::string& table : tables) {
    const auto found = children_.find({fact, table});
    if (found != children_.end()) all.insert(found->second.begin(), found->second.end());
  }
  return all;
}

TableGraph::Names TableGraph::closure(Names tables,
                                      std::initializer_list<const char*> facts) const {
  for (Names last = tables; !last.empty();) {
    Names next;
    for (const char* fact : facts) {
      for (const std::string& child : children(last, fact)) {
        if (tables.insert(child).second) next.insert(child);
      }
    }
    last = std::move(next);
  }
  return tables;
}

}  // namespace cobnut::store_drivers
