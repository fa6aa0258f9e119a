#include "store_program/mirror/view_walk.h"

namespace cobnut::store_program {
namespace {

// Policies may refer to each other in a circle, and each use of a view is walked anew.
constexpr size_t kWalkDepthMax = 30, kWalkSourcesMax = 10'000;

// OID -> what a row is about, a name, a text
constexpr char kRelationFactsSql[] = R"sql(
WITH c AS (SELECT oid, oid::regclass::text AS name, relkind, relrowsecurity FROM pg_class
  WHERE oid = $1::text::oid)
SELECT 'relation', name, relkind::text FROM c
UNION ALL SELECT 'number', attname::text, attnum::text FROM c
  JOIN pg_attribute ON attrelid = c.oid AND attnum > 0
UNION ALL SELECT 'view', 'the view ' || name, ev_action::text FROM c
  JOIN pg_rewrite ON ev_class = c.oid AND ev_type = '1' AND relkind = 'v'
UNION ALL SELECT CASE WHEN row_security_active(c.oid) THEN 'active policy' ELSE 'policy' END,
    format('the policy %I of %s', polname, name), polqual::text FROM c
  JOIN pg_policy ON polrelid = c.oid AND relrowsecurity AND polcmd IN ('r', '*')
  WHERE polqual IS NOT NULL
UNION ALL SELECT 'column', format('the column %I of %s', attname, name), adbin::text FROM c
  JOIN pg_attribute ON attrelid = c.oid AND attgenerated = 'v'
  JOIN pg_attrdef ON adrelid = c.oid AND adnum = attnum)sql";

constexpr char kEqualitiesSql[] = "SELECT oid FROM pg_operator WHERE oprname = '='";

// These are values of PostgreSQL's enums RTEKind, SubLinkType and ParamKind.
constexpr Bytes kRelationEntry = "0", kSubqueryEntry = "1", kCommonTableEntry = "6";
constexpr Bytes kAnySublink = "2", kSublinkParameter = "2";
// These are values of JoinType.
constexpr Bytes kInnerJoin = "0", kLeftJoin = "1", kRightJoin = "3";
// These are the first values of SQLValueFunctionOp. The others name the role or the database.
constexpr Bytes kClockKeywords[] = {"CURRENT_DATE",      "CURRENT_TIME",      "CURRENT_TIME",
                                    "CURRENT_TIMESTAMP", "CURRENT_TIMESTAMP", "LOCALTIME",
                                    "LOCALTIME",         "LOCALTIMESTAMP",    "LOCALTIMESTAMP"};
// These are the OIDs of date, time, timestamp, timestamptz and timetz.
constexpr Bytes kTimeTypes[] = {"1082", "1083", "1114", "1184", "1266"};
// These are the OIDs of smallint, integer and bigint.
constexpr Bytes kIntegerTypes[] = {"21", "23", "20"};

size_t number_of_word(const TreeNode& node) { return parse_uint(node.word).value_or(SIZE_MAX); }

bool is_word_among(const TreeNode& node, std::span<const Bytes> words) {
  return std::ranges::count(words, node.word) > 0;
}

// Skips the casts that keep the text of a value.
const TreeNode& without_casts(TreeNode&&) = delete;  // The result would dangle.
const TreeNode& without_casts(const TreeNode& node) {
  if (node.type == "RELABELTYPE" || node.type == "COERCETODOMAIN" || node.type == "COLLATEEXPR" ||
      (node.type == "COERCEVIAIO" && is_word_among(node["arg"]["vartype"], kIntegerTypes)))
    return without_casts(node["arg"]);
  const std::vector<TreeNode>& arguments = node["args"].parts;
  const bool is_cast = node["funcformat"].word == "1" || node["funcformat"].word == "2";
  const bool is_of_integers = is_cast && arguments.size() == 1 &&
                              is_word_among(node["funcresulttype"], kIntegerTypes) &&
                              is_word_among(arguments[0]["vartype"], kIntegerTypes);
  return is_of_integers ? arguments[0] : node;
}

// Adds the sources of one side of a join, whose query has the sources `all`.
void add_sources_of_side(const TreeNode& side, const std::vector<size_t>& all,
                         std::set<size_t>& found) {
  if (side.is_null()) return;
  if (const size_t index = number_of_word(side["rtindex"]) - 1; index < all.size())
    found.insert(all[index]);
  add_sources_of_side(side["larg"], all, found);
  add_sources_of_side(side["rarg"], all, found);
}

}  // namespace

ViewWalk::Read ViewWalk::walk(const std::string& oid) {
  const Read top{kTop, &relation_of(oid)};
  visit_relation(top);
  return top;
}

const ViewWalk::Relation& ViewWalk::relation_of(const std::string& oid) {
  const auto [entry, is_new] = relations_.try_emplace(oid, Relation{oid});
  Relation& relation = entry->second;
  if (!is_new) return relation;
  for (const Cells& row : reader_.rows_of(kRelationFactsSql, {oid})) {
    const std::string about = row[0].value_or(""), name = row[1].value_or("");
    const std::string text = row[2].value_or("");
    if (about == "relation") {
      relation.name = name;
      relation.kind = text;
    } else if (about == "number") {
      relation.numbers[name] = text;
    } else {
      relation.definitions.push_back({name, about, parse_node_tree(text)});
    }
  }
  return relation;
}

// ---- Relations and queries

// A view reads with the rights of its owner, so any policy may apply inside one.
void ViewWalk::visit_relation(const Read& read) {
  const Relation& relation = *read.relation;
  if (relation.kind == "r" || relation.kind == "p") reads_.push_back(read);
  for (const auto& [subject, kind, tree] : relation.definitions) {
    if (kind == "policy" && read.source == kTop) continue;
    const Scope scope{nullptr, &relation, subject, nullptr, {read.source}};
    if (!tree) {
      note_obstacle(subject, "cannot be analysed");
    } else if (kind == "view") {
      for (const TreeNode& query : tree->parts) visit_query(query, scope, read.source);
    } else {
      visit_expression(*tree, scope);
    }
  }
}

// The columns of `result` are those that the query selects.
void ViewWalk::visit_query(const TreeNode& query, const Scope& outer, Source result) {
  if (depth_ == kWalkDepthMax || sources_ > kWalkSourcesMax)
    return note_obstacle(outer.subject, "is too complex to be analysed");
  depth_++;
  Scope scope{&outer, outer.owner, outer.subject, &query};
  check_clauses(query, scope, result);
  const std::vector<TreeNode>& entries = query["rtable"].parts;
  // Each branch of a UNION gives rows of the result.
  for (const TreeNode& entry : entries) {
    const bool is_branch =
        !query["setOperations"].is_null() && entry["rtekind"].word == kSubqueryEntry;
    scope.sources.push_back(is_branch ? result : sources_++);
  }
  for (size_t i = 0; i < entries.size(); i++) visit_source(entries[i], scope, scope.sources[i]);
  for (const TreeNode& target : query["targetList"].parts)
    equate(SourceColumn{result, target["resno"].word}, column_of(target["expr"], scope));
  for (const TreeNode& part : query.parts) {
    if (part.label == "jointree") {
      visit_conditions(part, scope, {scope.sources.begin(), scope.sources.end()});
    } else if (part.label != "rtable" && part.label != "cteList") {
      visit_expression(part, scope);
    }
  }
  depth_--;
}

void ViewWalk::visit_source(const TreeNode& entry, const Scope& scope, Source source) {
  const std::string& kind = entry["rtekind"].word;
  if (kind == kSubqueryEntry) return visit_query(entry["subquery"], scope, source);
  if (kind == kCommonTableEntry) return visit_common_table(entry, scope, source);
  visit_expression(entry, scope);
  // The columns of a join stand for those of its sides. Since version 18, so do those of a group.
  for (const Bytes field : {"joinaliasvars", "groupexprs"}) {
    size_t number = 0;
    for (const TreeNode& alias : entry[field].parts)
      equate(SourceColumn{source, to_text(++number)}, column_of(alias, scope));
  }
  // Before version 16, a view lists itself as OLD and NEW.
  const bool is_self = scope.owner->kind == "v" && entry["relid"].word == scope.owner->oid;
  if (kind != kRelationEntry || is_self) return;
  const Relation& relation = relation_of(entry["relid"].word);
  if (relation.kind == "m")
    return note_obstacle(scope.subject, "reads the materialized view " + relation.name);
  // The OIDs of PostgreSQL's own relations are below 16384.
  if ((relation.kind != "r" && relation.kind != "p" && relation.kind != "v") ||
      number_of_word(entry["relid"]) < 16384)
    return note_obstacle(scope.subject, "reads " + relation.name + ", which reports no changes");
  visit_relation({source, &relation});
}

void ViewWalk::visit_common_table(const TreeNode& entry, const Scope& scope, Source source) {
  if (entry["self_reference"].word == "true") return;
  const Scope* home = &scope;
  for (size_t up = number_of_word(entry["ctelevelsup"]); home && up > 0; up--) home = home->outer;
  if (!home || !home->query) return note_obstacle(scope.subject, "cannot be analysed");
  for (const TreeNode& table : (*home->query)["cteList"].parts) {
    if (table["ctename"].word == entry["ctename"].word)
      visit_query(table["ctequery"], *home, source);
  }
}

void ViewWalk::check_clauses(const TreeNode& query, const Scope& scope, Source result) {
  if (query["hasWindowFuncs"].word == "true") note_obstacle(scope.subject, "has a window function");
  if (query["hasRecursive"].word == "true") note_obstacle(scope.subject, "is recursive");
  // OFFSET 0 leaves no row out, but is rare enough to count like any other.
  if (!query["limitCount"].is_null() || !query["limitOffset"].is_null())
    note_obstacle(scope.subject, "has a LIMIT or an OFFSET");
  if (query["hasDistinctOn"].word == "true" &&
      (result != kTop || depth_ > 1 || !is_distinct_on_key(query)))
    note_obstacle(scope.subject, "has DISTINCT ON over other columns than the key");
}

// REQUIRES: the query is that of the map's own view.
bool ViewWalk::is_distinct_on_key(const TreeNode& query) const {
  std::set<std::string> references, names;
  for (const TreeNode& clause : query["distinctClause"].parts)
    references.insert(clause["tleSortGroupRef"].word);
  for (const TreeNode& target : query["targetList"].parts) {
    if (references.contains(target["ressortgroupref"].word)) names.insert(target["resname"].word);
  }
  return std::ranges::all_of(key_.columns,
                             [&](const Column& column) { return names.contains(column.name); });
}

// ---- Expressions

// An outer join keeps the rows of its outer side, whatever its conditions say.
void ViewWalk::visit_join(const TreeNode& join, const Scope& scope) {
  const std::string& kind = join["jointype"].word;
  std::set<Source> filtered;
  if (kind == kInnerJoin || kind == kRightJoin)
    add_sources_of_side(join["larg"], scope.sources, filtered);
  if (kind == kInnerJoin || kind == kLeftJoin)
    add_sources_of_side(join["rarg"], scope.sources, filtered);
  for (const TreeNode& part : join.parts) visit_conditions(part, scope, filtered);
}

// An equality counts only if it holds for each row, so it must not stand below an OR or a NOT.
void ViewWalk::visit_conditions(const TreeNode& node, const Scope& scope,
                                const std::set<Source>& filtered) {
  if (node.type == "JOINEXPR") return visit_join(node, scope);
  if (node.type.empty() || node.type == "FROMEXPR" || node["boolop"].word == "and") {
    for (const TreeNode& part : node.parts) visit_conditions(part, scope, filtered);
    return;
  }
  const bool is_in = node["subLinkType"].word == kAnySublink;
  const TreeNode& test = is_in ? node["testexpr"] : node;
  if (!is_equality(test)) return visit_expression(node, scope);
  const TreeNode &left = test["args"].parts[0], &right = without_casts(test["args"].parts[1]);
  visit_expression(test, scope);
  const std::optional<SourceColumn> one = column_of(left, scope), other = column_of(right, scope);
  if (one && filtered.contains(one->first)) link(one, other);
  if (other && filtered.contains(other->first)) link(other, one);
  if (!is_in) return;
  const Source listed = sources_++;
  visit_query(node["subselect"], scope, listed);
  if (right["paramkind"].word == kSublinkParameter)
    link(SourceColumn{listed, right["paramid"].word}, one);
}

bool ViewWalk::is_equality(const TreeNode& node) {
  if (node.type != "OPEXPR" || node["args"].parts.size() != 2) return false;
  if (equalities_.empty()) {
    for (const Cells& row : reader_.rows_of(kEqualitiesSql))
      equalities_.insert(row[0].value_or(""));
  }
  return equalities_.contains(node["opno"].word);
}

void ViewWalk::visit_expression(const TreeNode& node, const Scope& scope) {
  if (node.type == "QUERY") return visit_query(node, scope, sources_++);
  if (node.label == "funcid" || node.label == "opfuncid" || node.label == "aggfnoid")
    functions_.try_emplace(node.word, scope.subject);
  if (node.type == "SQLVALUEFUNCTION" && number_of_word(node["op"]) < std::size(kClockKeywords))
    note_obstacle(scope.subject, "uses " + std::string(kClockKeywords[number_of_word(node["op"])]));
  if (node.type == "COERCEVIAIO" && is_word_among(node["resulttype"], kTimeTypes) &&
      without_casts(node["arg"]).type == "CONST")
    note_obstacle(scope.subject, "casts a text such as 'now' to a time");
  if (node.type == "TABLESAMPLECLAUSE") note_obstacle(scope.subject, "uses TABLESAMPLE");
  for (const TreeNode& part : node.parts) visit_expression(part, scope);
}

void ViewWalk::note_obstacle(const std::string& subject, const std::string& predicate) {
  if (obstacle_.empty()) obstacle_ = subject + " " + predicate;
}

// ---- Equal columns

std::optional<ViewWalk::SourceColumn> ViewWalk::column_of(const TreeNode& node,
                                                          const Scope& scope) {
  const TreeNode& variable = without_casts(node);
  if (variable.type != "VAR") return std::nullopt;
  const Scope* home = &scope;
  for (size_t up = number_of_word(variable["varlevelsup"]); home && up > 0; up--)
    home = home->outer;
  const size_t index = number_of_word(variable["varno"]) - 1;
  if (!home || index >= home->sources.size()) return std::nullopt;
  return SourceColumn{home->sources[index], variable["varattno"].word};
}

void ViewWalk::equate(const std::optional<SourceColumn>& one,
                      const std::optional<SourceColumn>& other) {
  link(one, other);
  link(other, one);
}

void ViewWalk::link(const std::optional<SourceColumn>& from,
                    const std::optional<SourceColumn>& to) {
  if (from && to) links_.emplace(*from, *to);
}

bool ViewWalk::leads_to(const Read& one, const std::string& column, const Read& other,
                        const std::string& other_column) const {
  const auto &numbers = one.relation->numbers, &other_numbers = other.relation->numbers;
  if (!numbers.contains(column) || !other_numbers.contains(other_column)) return false;
  std::set<SourceColumn> reached;
  for (std::vector<SourceColumn> next = {{one.source, numbers.at(column)}}; !next.empty();) {
    const SourceColumn at = std::move(next.back());
    next.pop_back();
    if (!reached.insert(at).second) continue;
    for (auto [each, end] = links_.equal_range(at); each != end; ++each)
      next.push_back(each->second);
  }
  return reached.contains({other.source, other_numbers.at(other_column)});
}

}  // namespace cobnut::store_program
