#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/lookup_plan.h"

#include <algorithm>

#include "base/format.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/follow/prerequisites.h"
#include "store_program/serving.h"
#include "store_program/sql/dialect.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kChainsMax = 1'000;  // paths that form cycles multiply them

// $1 is the table, $2 has the columns that lookups read, and $3 those that they search.
constexpr char kLookupNeedsSql[] = R"(
SELECT (SELECT format('GRANT SELECT (%s) ON %I.%I TO %I;',
      string_agg(quote_ident(attname), ', ' ORDER BY attnum), nspname, relname, current_user)
    FROM pg_attribute WHERE attrelid = c.oid AND attname = ANY($2::text[])
      AND NOT has_column_privilege(c.oid, attnum, 'select') HAVING count(*) > 0),
  row_security_active(c.oid),
  EXISTS (SELECT FROM pg_class part WHERE relkind = 'r'
    AND part.oid IN (SELECT c.oid UNION SELECT relid FROM pg_partition_tree(c.oid))
    AND NOT EXISTS (SELECT FROM pg_index JOIN pg_attribute ON attrelid = indrelid
      WHERE indrelid = part.oid AND attnum = indkey[0] AND attname = ANY($3::text[])
        AND indisvalid AND (indpred IS NULL
          OR pg_get_expr(indpred, indrelid) = format('(%I IS NOT NULL)', attname)))),
  format('CREATE INDEX ON %I.%I (%s);', nspname, relname,
    (SELECT string_agg(quote_ident(name), ', ') FROM unnest($3::text[]) name))
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = $1::oid)";

std::string column_sql(size_t step, const std::string& name) {
  return formatted("t{}.{}", step, qualified_name({&name, 1}));
}

std::string columns_sql(size_t step, const std::vector<std::string>& names) {
  return join(names, ", ", [step](const std::string& name) { return column_sql(step, name); });
}

class LookupPlanner {
 public:
  LookupPlanner(const TableList& list, std::span<const PublishedKey> keys)
      : list_(list), keys_(keys) {}

  Result<LookupPlan> run() {
    for (const auto& [path, target] : list_.targets) {
      RETURN_IF_ERROR(extend(path));
      if (!plan_.queries.contains(path_id_of(path))) return leads_nowhere(path);
    }
    return plan_;
  }

 private:
  Error leads_nowhere(size_t path) const {
    const TableAndKey& target = list_.targets.at(path);
    return Error{in_quotes(as_list_text(list_.tables[path]) + " -> " + as_list_text(target)) +
                 " in follow-tables leads to no key; list " + as_list_text({target.table, {}}) +
                 " only with its column of keys, or with a further path"};
  }

  // A row that a path finds counts as changed, so each item of its table applies to it.
  Status extend(size_t path) {
    if (++chains_ > kChainsMax) return Error{"the paths of follow-tables form too many chains"};
    chain_.push_back(path);
    for (size_t next = 0; next < list_.tables.size(); next++) {
      if (list_.tables[next].oid != list_.targets.at(path).oid) continue;
      if (list_.tables[next].key.empty()) return leads_nowhere(path);
      if (list_.spells_key(next)) {
        plan_.queries[path_id_of(chain_[0])].push_back({query_sql(next), keys_[next]});
        plan_.arrows_max = std::max(plan_.arrows_max, chain_.size());
      } else if (std::ranges::count(chain_, next) == 0) {
        RETURN_IF_ERROR(extend(next));
      }
    }
    chain_.pop_back();
    return Ok{};
  }

  std::string query_sql(size_t last) const {
    const std::string columns = columns_sql(chain_.size() - 1, list_.tables[last].key);
    std::vector<std::string> tables, conditions = {first_conditions_sql()};
    for (size_t step = 0; step < chain_.size(); step++) {
      const TableAndKey &source = list_.tables[chain_[step]],
                        &target = list_.targets.at(chain_[step]);
      tables.push_back(formatted("{} t{}", qualified_name(target.table), step));
      for (size_t i = 0; step > 0 && i < target.key.size(); i++) {
        conditions.push_back(column_sql(step, target.key[i]) + " = " +
                             column_sql(step - 1, source.key[i]));
      }
    }
    return formatted("SELECT {} FROM {} WHERE {} LIMIT {}", columns, join(tables, ", "),
                     join(conditions, " AND "), kLookedUpKeysMax + 1);
  }

  // The values keep the types of the changed table, so that they compare as in the join.
  std::string first_conditions_sql() const {
    const std::vector<std::string>& searched = list_.targets.at(chain_[0]).key;
    const std::string columns = columns_sql(0, searched);
    const std::string arrays = sql_list(searched.size(), ", ", [&](size_t i) {
      return formatted("${}::{}[]", i + 1, keys_[chain_[0]].columns[i].type_sql);
    });
    return searched.size() == 1 ? columns + " = ANY(" + arrays + ")"
                                : "(" + columns + ") IN (SELECT * FROM unnest(" + arrays + "))";
  }

  const TableList& list_;
  const std::span<const PublishedKey> keys_;
  std::vector<size_t> chain_;  // the indexes of its paths
  size_t chains_ = 0;
  LookupPlan plan_;
};

std::vector<std::string> columns_read_from(const TableList& list, uint32_t oid) {
  std::vector<std::string> names;
  const auto add = [&](const TableAndKey& each) {
    if (each.oid == oid) names.insert(names.end(), each.key.begin(), each.key.end());
  };
  std::ranges::for_each(list.tables, add);
  for (const auto& [path, target] : list.targets) add(target);
  return names;
}

}  // namespace

Result<LookupPlan> plan_lookups(const TableList& list, std::span<const PublishedKey> keys) {
  ASSERT(keys.size() == list.tables.size());
  return LookupPlanner(list, keys).run();
}

MaybeFailure check_lookup_tables(PostgresConnection& connection, int64_t deadline_ms,
                                 const TableList& list, bool warns,
                                 std::vector<std::string>& missing_sql) {
  for (const auto& [path, target] : list.targets) {
    const size_t needs = connection.send_once(
        kLookupNeedsSql, {to_text(target.oid), text_array(columns_read_from(list, target.oid)),
                          text_array(target.key)});
    if (auto failure = connection.finish(deadline_ms)) return failure;
    if (connection.rows(needs) == 0) continue;  // the table has just been dropped
    const std::string grant = statement_as_line(connection.text(needs));
    if (!grant.empty() && std::ranges::count(missing_sql, grant) == 0) missing_sql.push_back(grant);
    const std::string each_change = "each change of " + as_list_text({list.tables[path].table, {}});
    if (warns && connection.text(needs, 0, 1) == "t") {
      warn_operator("row-level security may hide rows of " + as_list_text({target.table, {}}) +
                    " from the role, so " + each_change + " affects all keys");
    } else if (warns && connection.text(needs, 0, 2) == "t") {
      warn_operator(as_list_text(target) + " has no index, so " + each_change +
                    " reads that whole table; consider " +
                    statement_as_line(connection.text(needs, 0, 3)));
    }
  }
  return {};
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
