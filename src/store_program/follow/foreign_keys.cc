#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/foreign_keys.h"

#include <algorithm>

#include "base/text.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/serving.h"

namespace cobnut::store_program {
namespace {

// $1 has the listed tables, and $2 the others. A partition is followed with its parent.
constexpr char kLinkedTablesSql[] = R"(
SELECT c.oid, CASE WHEN NOT pg_table_is_visible(c.oid) THEN nspname END, relname
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE c.oid = ANY($1::oid[]) OR c.oid = ANY($2::oid[]) AND NOT relispartition)";

constexpr char kLinkedColumnsSql[] = R"(
SELECT conrelid, confrelid, a.attname, b.attname, place
  FROM pg_constraint c, unnest(conkey, confkey) WITH ORDINALITY pair(own, other, place),
    pg_attribute a, pg_attribute b
  WHERE contype = 'f' AND conrelid <> confrelid
    AND ARRAY[conrelid, confrelid] <@ ($1::oid[] || $2::oid[])
    AND (a.attrelid, a.attnum) = (conrelid, own) AND (b.attrelid, b.attnum) = (confrelid, other)
  ORDER BY conname, c.oid, place)";

std::string suggestion(const std::vector<std::string>& items) {
  return items.empty() ? "" : "; the foreign keys suggest " + join(items, ", ");
}

}  // namespace

MaybeFailure ForeignKeys::read(PostgresConnection& connection, int64_t deadline_ms,
                               const TableList& list, const std::set<uint32_t>& others) {
  list_ = list;
  std::set<uint32_t> listed;
  for (const TableAndKey& each : list.tables) listed.insert(each.oid);
  const PostgresConnection::Texts oids = {number_array(listed), number_array(others)};
  const size_t tables = connection.send_once(kLinkedTablesSql, oids);
  const size_t columns = connection.send_once(kLinkedColumnsSql, oids);
  if (auto failure = connection.finish(deadline_ms)) return failure;
  for (int row = 0; row < connection.rows(tables); row++) {
    Names& name = names_[parse_uint(connection.text(tables, row)).value_or(0)];
    if (const auto schema = connection.cell(tables, row, 1)) name.push_back(*schema);
    name.push_back(connection.text(tables, row, 2));
  }
  for (int row = 0; row < connection.rows(columns); row++) {
    const auto cell = [&](int column) { return connection.text(columns, row, column); };
    const uint32_t from = parse_uint(cell(0)).value_or(0), to = parse_uint(cell(1)).value_or(0);
    if (!names_.contains(from) || !names_.contains(to)) continue;
    if (cell(4) == "1") links_.push_back({{names_[from], {}, from}, {names_[to], {}, to}});
    links_.back().from.key.push_back(cell(2));
    links_.back().to.key.push_back(cell(3));
  }
  for (const Link& link : std::vector(links_)) links_.push_back({link.to, link.from});
  return {};
}

std::string ForeignKeys::advice() const {
  std::vector<std::string> all;
  for (const auto& [oid, items] : propose({})) all.insert(all.end(), items.begin(), items.end());
  return suggestion(all);
}

void ForeignKeys::warn() const {
  const std::set<uint32_t> wrong = tables_with_wrong_key();
  Items proposed = propose(wrong);
  for (const TableAndKey& each : list_.tables) {
    const std::string advice = suggestion(proposed[each.oid]);
    if (wrong.contains(each.oid)) {
      warn_operator(as_list_text(each) +
                    " in follow-tables seems not to spell the map's key, so keys may stay stale" +
                    advice);
    } else if (each.key.empty() && !advice.empty()) {
      warn_operator("each change of " + as_list_text(each) + " affects all keys" + advice);
    }
  }
}

std::optional<ForeignKeys::Names> ForeignKeys::Link::counterpart_of(const Names& columns) const {
  Names found;
  for (const std::string& name : columns) {
    const auto at = std::ranges::find(to.key, name);
    if (at == to.key.end()) return std::nullopt;
    found.push_back(from.key[at - to.key.begin()]);
  }
  return found;
}

ForeignKeys::Keys ForeignKeys::listed_keys(const std::set<uint32_t>& ignored) const {
  Keys keys;
  for (size_t i = 0; i < list_.tables.size(); i++) {
    if (list_.spells_key(i) && !ignored.contains(list_.tables[i].oid))
      keys.emplace(list_.tables[i].oid, list_.tables[i].key);
  }
  return keys;
}

// The first table with a key is trusted, and so is each key that a link ties to a trusted one.
std::set<uint32_t> ForeignKeys::tables_with_known_key() const {
  std::set<uint32_t> known;
  for (size_t i = 0; i < list_.tables.size() && known.empty(); i++) {
    if (list_.spells_key(i)) known.insert(list_.tables[i].oid);
  }
  const Keys keys = listed_keys({});
  for (size_t before = 0; std::exchange(before, known.size()) != known.size();) {
    for (const Link& link : links_) {
      for (const auto& [oid, key] : keys) {
        const auto own = oid == link.to.oid ? link.counterpart_of(key) : std::nullopt;
        if (own && known.contains(oid) &&
            std::ranges::count(keys, Keys::value_type(link.from.oid, *own)) > 0)
          known.insert(link.from.oid);
      }
    }
  }
  return known;
}

// A link shows that the key of one of its tables equals other columns than the key of the other.
std::set<uint32_t> ForeignKeys::tables_with_wrong_key() const {
  const Keys keys = listed_keys({});
  std::set<uint32_t> wrong;
  for (const Link& link : links_) {
    for (const auto& [oid, key] : keys) {
      if (oid != link.to.oid || !link.counterpart_of(key) || !keys.contains(link.from.oid))
        continue;
      wrong.insert({link.from.oid, link.to.oid});
    }
  }
  for (const uint32_t oid : tables_with_known_key()) wrong.erase(oid);
  for (const auto& [path, target] : list_.targets) wrong.erase(list_.tables[path].oid);
  return wrong;
}

// It searches breadth first from the tables that lead to keys, so it finds the shortest chains.
ForeignKeys::Items ForeignKeys::propose(const std::set<uint32_t>& ignored) const {
  Keys keys = listed_keys(ignored);
  std::set<uint32_t> reached;
  Items items;
  for (const auto& [oid, key] : keys) reached.insert(oid);
  for (size_t before = 0; std::exchange(before, reached.size()) != reached.size();) {
    for (const auto& [path, target] : list_.targets) {
      if (reached.contains(target.oid)) reached.insert(list_.tables[path].oid);
    }
    if (reached.size() != before) continue;
    for (const auto& [oid, name] : names_) {
      if (!reached.contains(oid)) propose_for(oid, reached, keys, items);
    }
    for (const auto& [oid, each] : items) reached.insert(oid);
  }
  return items;
}

// A table that has the key in its own columns needs no path.
void ForeignKeys::propose_for(uint32_t oid, const std::set<uint32_t>& reached, Keys& keys,
                              Items& items) const {
  std::set<std::string> paths;
  std::set<Names> own_keys;
  for (const Link& link : links_) {
    if (link.from.oid != oid || !reached.contains(link.to.oid)) continue;
    paths.insert(as_list_text(link.from) + " -> " + as_list_text(link.to));
    for (const auto& [other, key] : keys) {
      if (const auto own = other == link.to.oid ? link.counterpart_of(key) : std::nullopt)
        own_keys.insert(*own);
    }
  }
  for (const Names& key : own_keys) {
    keys.emplace(oid, key);
    items[oid].push_back(as_list_text({names_.at(oid), key}));
  }
  if (own_keys.empty() && !paths.empty()) items[oid].assign(paths.begin(), paths.end());
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
