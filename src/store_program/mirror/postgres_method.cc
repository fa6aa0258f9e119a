// PostgreSQL's stream reports the keys that changed rows spell. That keeps a mirror right only if
// each of its rows depends on nothing but the rows that report its key.
#include "store_program/follow/catalog_sql.h"
#include "store_program/follow/table_list.h"
#include "store_program/mirror/mirror_queries.h"
#include "store_program/mirror/view_walk.h"

namespace cobnut::store_program {
namespace {

// OIDs -> OID and name of each function that is not immutable, and does more than format values.
// Every aggregate counts as immutable, so its own functions decide. The listed functions of
// PostgreSQL depend only on settings such as the time zone, and its OIDs are below 16384.
constexpr char kUnsteadyFunctionsSql[] = R"sql(
SELECT id, id::regproc::text FROM unnest($1::text::oid[]) id
  LEFT JOIN pg_aggregate ON aggfnoid = id AND id >= 16384
  JOIN pg_proc p ON p.oid IN (id, aggtransfn::oid, aggfinalfn::oid)
WHERE provolatile <> 'i' AND NOT (provolatile = 's' AND p.oid < 16384 AND proname ~ ('^('
  'to_(char|date|timestamp|number|jsonb?|tsvector)|[a-z]*_?to_tsquery|ts_(headline|match_.*)'
  '|concat(_ws)?|format|textanycat|anytextcat|quote_(literal|nullable)|array_to_(string|json)'
  '|row_to_json|jsonb?_.*|convert(_from|_to)?|length|money|numeric|cash_.*|xml|enum_.*'
  '|date|time|timetz|timezone|timestamp(tz)?(_.*)?|date_.*|extract|interval_pl_timestamptz'
  '|make_timestamptz|overlaps|generate_series)$'))
ORDER BY 2)sql";

// One side of an item of follow-tables.
struct ListedColumns {
  std::set<std::string> oids;      // the table, its partitions and its child tables
  std::vector<std::string> names;  // none: a change covers all keys
};

struct Listing {
  ListedColumns own;
  std::optional<ListedColumns> referrer;  // the right side of `brands.id -> products.brand`
};

ListedColumns find_listed_columns(Bytes text, CatalogReader& reader) {
  const std::string sql = with_tree_sql(relation_sql("name")) + "SELECT id FROM tree WHERE id > 0";
  Result<std::vector<TableListItem>> items = parse_table_list(text);
  if (!items || items->empty()) return {};
  for (const TableAndKey& reading : items->front().readings) {
    ListedColumns found{{}, reading.key};
    for (const Cells& row :
         reader.rows_of(sql, {text_array(std::array{qualified_name(reading.table)})}))
      found.oids.insert(row[0].value_or(""));
    if (!found.oids.empty()) return found;
  }
  return {};
}

std::vector<Listing> find_listings(Bytes follow_tables, CatalogReader& reader) {
  std::vector<Listing> listings;
  for (const Bytes item : split_items(follow_tables)) {
    size_t arrow = 0;
    for (bool is_quoted = false; arrow < item.size(); arrow++) {
      if (item[arrow] == '"') is_quoted = !is_quoted;
      if (!is_quoted && item.substr(arrow).starts_with("->")) break;
    }
    listings.push_back({find_listed_columns(item.substr(0, arrow), reader)});
    if (arrow < item.size())
      listings.back().referrer = find_listed_columns(item.substr(arrow + 2), reader);
  }
  return listings;
}

// Whether the listing reports the key of each row of `top` that a row of `read` is part of.
bool reports_keys(const Listing& listing, const ViewWalk::Read& read, const ViewWalk::Read& top,
                  const std::vector<std::string>& key, const ViewWalk& walk) {
  const std::vector<std::string>& own = listing.own.names;
  const auto is_joined_to = [&](const ViewWalk::Read& other,
                                const std::vector<std::string>& names) {
    return std::ranges::equal(own, names, [&](const std::string& one, const std::string& another) {
      return walk.leads_to(read, one, other, another);
    });
  };
  if (!listing.own.oids.contains(read.relation->oid)) return false;
  if (!listing.referrer) return own.empty() || is_joined_to(top, key);
  return std::ranges::any_of(walk.reads(), [&](const ViewWalk::Read& other) {
    return other.source != read.source && listing.referrer->oids.contains(other.relation->oid) &&
           is_joined_to(other, listing.referrer->names);
  });
}

std::string find_unsteady_function(const ViewWalk& walk, CatalogReader& reader) {
  std::vector<std::string> oids;
  for (const auto& [oid, subject] : walk.functions()) oids.push_back(oid);
  if (oids.empty()) return "";
  const std::vector<Cells> found = reader.rows_of(kUnsteadyFunctionsSql, {text_array(oids)});
  const auto caller = walk.functions().find(found.empty() ? "" : found[0][0].value_or(""));
  if (caller == walk.functions().end()) return "";
  Bytes name = found[0][1] ? Bytes(*found[0][1]) : "";
  if (name.starts_with("pg_catalog.")) name.remove_prefix(name.find('.') + 1);
  return caller->second + " uses " + std::string(name) + "()";
}

std::string find_unreported_read(const Settings& settings, const SqlTable& table,
                                 const ViewWalk::Read& top, const ViewWalk& walk,
                                 CatalogReader& reader) {
  std::vector<std::string> key;
  key.reserve(table.key.columns.size());
  for (const Column& column : table.key.columns) key.push_back(column.name);
  std::vector<Listing> listings;
  if (!settings.follow_tables.empty()) listings = find_listings(settings.follow_tables, reader);
  if (top.relation->kind != "v") listings.push_back({{{top.relation->oid}, key}});
  for (const ViewWalk::Read& read : walk.reads()) {
    const auto reports = [&](const Listing& listing) {
      return reports_keys(listing, read, top, key, walk);
    };
    if (std::ranges::any_of(listings, reports)) continue;
    return top.relation->name + " reads rows of " + read.relation->name +
           " that follow-tables does not lead back to its keys";
  }
  return "";
}

}  // namespace

MirrorMethod method_of_postgres(const Settings& settings, const SqlTable& table,
                                CatalogReader& reader) {
  const std::vector<Cells> oid =
      reader.rows_of("SELECT $1::text::regclass::oid", {table_name(settings)});
  if (oid.empty()) return {};
  ViewWalk walk(table.key, reader);
  const ViewWalk::Read top = walk.walk(oid[0][0].value_or(""));
  const std::string& name = top.relation->name;
  if (top.relation->kind == "m") return {MirrorMethod::kPoll, name + " is a materialized view"};
  if (top.relation->kind == "f") return {MirrorMethod::kPoll, name + " is a foreign table"};
  if (walk.reads().empty() && settings.follow_tables.empty())
    return {MirrorMethod::kPoll, name + " reads no table that reports its changes"};
  std::string reason = walk.obstacle();
  if (reason.empty()) reason = find_unsteady_function(walk, reader);
  if (reason.empty()) reason = find_unreported_read(settings, table, top, walk, reader);
  return {reason.empty() ? MirrorMethod::kFollow : MirrorMethod::kCompare, reason};
}

}  // namespace cobnut::store_program
