// Walks through the definition of a table or a view of PostgreSQL, with its nested views and its
// policies. It collects the tables that are read, the functions that are called, and which columns
// are equal. It reads only the catalog, and locks none of these relations. One thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "store_program/mirror/node_tree.h"
#include "store_program/sql/catalog.h"

namespace cobnut::store_program {

class ViewWalk {
 public:
  // A source is one use of a table, a view, a subquery or a join. A self-join has two sources.
  using Source = size_t;
  using SourceColumn = std::pair<Source, std::string>;  // with the column's number

  struct Relation {
    std::string oid, name, kind;                 // as in pg_class
    std::map<std::string, std::string> numbers;  // The number of each column, by its name.
    struct Definition {
      std::string subject;  // such as "the view offers"
      std::string kind;     // "view", "column", "policy" or "active policy"
      std::optional<TreeNode> tree;
    };
    std::vector<Definition> definitions;
  };
  struct Read {
    Source source;
    const Relation* relation;
  };

  ViewWalk(const KeyColumns& key, CatalogReader& reader) : key_(key), reader_(reader) {}

  // Call it once, before all else.
  Read walk(const std::string& oid);

  // Names the first construct that makes a row depend on the clock or on other keys. May be empty.
  const std::string& obstacle() const { return obstacle_; }
  // The reads of ordinary and partitioned tables.
  const std::vector<Read>& reads() const { return reads_; }
  // By the OID of each function, the subject that first calls it.
  const std::map<std::string, std::string>& functions() const { return functions_; }
  // Whether a row of `one` matters only where the other column has its value. That holds if the
  // definitions select one as the other, or if an equality between them rules out rows of `one`.
  bool leads_to(const Read& one, const std::string& column, const Read& other,
                const std::string& other_column) const;

 private:
  // What the names of one level of a query refer to.
  struct Scope {
    const Scope* outer;
    const Relation* owner;
    const std::string& subject;
    const TreeNode* query = nullptr;
    std::vector<Source> sources = {};
  };

  const Relation& relation_of(const std::string& oid);
  void visit_relation(const Read& read);
  void visit_query(const TreeNode& query, const Scope& outer, Source result);
  void visit_source(const TreeNode& entry, const Scope& scope, Source source);
  void visit_common_table(const TreeNode& entry, const Scope& scope, Source source);
  void visit_join(const TreeNode& join, const Scope& scope);
  // The conditions can rule out only rows of the `filtered` sources.
  void visit_conditions(const TreeNode& node, const Scope& scope, const std::set<Source>& filtered);
  void visit_expression(const TreeNode& node, const Scope& scope);
  void check_clauses(const TreeNode& query, const Scope& scope, Source result);
  bool is_distinct_on_key(const TreeNode& query) const;
  bool is_equality(const TreeNode& node);
  void note_obstacle(const std::string& subject, const std::string& predicate);

  static std::optional<SourceColumn> column_of(const TreeNode& node, const Scope& scope);
  void equate(const std::optional<SourceColumn>& one, const std::optional<SourceColumn>& other);
  void link(const std::optional<SourceColumn>& from, const std::optional<SourceColumn>& to);

  static constexpr Source kTop = 0;

  const KeyColumns& key_;
  CatalogReader& reader_;
  std::map<std::string, Relation> relations_;  // by OID
  std::set<std::string> equalities_;           // the OIDs of all operators named `=`
  Source sources_ = kTop + 1;
  size_t depth_ = 0;

  std::string obstacle_;
  std::vector<Read> reads_;
  std::map<std::string, std::string> functions_;
  std::multimap<SourceColumn, SourceColumn> links_;  // Each column leads directly to these.
};

}  // namespace cobnut::store_program
