#include "config/map_fields.h"

#include <algorithm>
#include <array>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/durations.h"
#include "store_protocol/header_lines.h"

namespace cobnut {
namespace {

constexpr size_t kMapNameBytesMax = 256;
constexpr size_t kMapTextShown = 64;  // bytes of wrong input that an error repeats
constexpr Bytes kAsServer = "server";

constexpr int64_t kMapTtlMaxMs = 36'500 * kDayMs;
constexpr int64_t kMaxIdleMaxMs = 30 * kDayMs;  // an entry counts minutes in 16 bits: 45 days

// ---- sizes

// "40%", "2gb", or a number of keys.
std::optional<MapSize> parse_map_size(Bytes text) {
  if (equal_ignore_case(text, "none")) return MapSize{};
  if (text.empty() || text[0] < '0' || text[0] > '9') return std::nullopt;
  MapSize::Unit unit = MapSize::Unit::kKeys;
  std::optional<uint64_t> amount = parse_uint(text);
  if (text.ends_with('%')) {
    unit = MapSize::Unit::kPercent;
    amount = parse_uint(text.substr(0, text.size() - 1));
    if (amount > 100u) return std::nullopt;
  } else if (text.back() == 'b' || text.back() == 'B') {  // "100k" could mean keys or bytes
    unit = MapSize::Unit::kBytes;
    amount = parse_memory(text);
  }
  if (!amount || *amount > INT64_MAX) return std::nullopt;
  return *amount == 0 ? MapSize{} : MapSize{unit, *amount};
}

std::string map_size_text(const MapSize& size) {
  if (size.amount == 0) return "none";
  if (size.unit == MapSize::Unit::kKeys) return std::to_string(size.amount);
  if (size.unit == MapSize::Unit::kPercent) return std::to_string(size.amount) + "%";
  constexpr Bytes kSuffixes[] = {"b", "kb", "mb", "gb"};
  uint64_t amount = size.amount;
  size_t power = 0;
  for (; power + 1 < std::size(kSuffixes) && amount % 1024 == 0; power++) amount /= 1024;
  return std::to_string(amount) + std::string(kSuffixes[power]);
}

// ---- names of enumerators, in their order

constexpr std::array<Bytes, 2> kTtlOnNames = {"create", "write"};
constexpr std::array<Bytes, 5> kMapEvictionNames = {"lru", "lfu", "random", "ttl", "none"};
constexpr std::array<Bytes, 3> kMapFsyncNames = {"everysec", "always", "no"};

template <typename Enum>
bool read_enumerator(std::span<const Bytes> names, Bytes text, Enum& field) {
  const auto name =
      std::ranges::find_if(names, [text](Bytes each) { return equal_ignore_case(each, text); });
  if (name != names.end()) field = static_cast<Enum>(name - names.begin());
  return name != names.end();
}

template <typename Enum>
bool read_enumerator(std::span<const Bytes> names, Bytes text, std::optional<Enum>& field) {
  Enum value{};
  const bool is_name = read_enumerator(names, text, value);
  if (!is_name && !equal_ignore_case(text, kAsServer)) return false;
  field = is_name ? std::optional(value) : std::nullopt;
  return true;
}

template <typename Enum>
std::string enumerator_text(std::span<const Bytes> names, std::optional<Enum> value) {
  return std::string(value ? names[static_cast<size_t>(*value)] : kAsServer);
}

// ---- the rows

bool read_map_ttl(MapDefinition& map, Bytes text) {
  const std::optional<int64_t> ms = parse_duration_ms(text, kMapTtlMaxMs);
  map.ttl_ms = ms.value_or(map.ttl_ms);
  return ms.has_value();
}

bool read_max_idle(MapDefinition& map, Bytes text) {
  const std::optional<int64_t> ms = parse_duration_ms(text, kMaxIdleMaxMs);
  if (!ms || *ms % 1000 != 0) return false;
  map.max_idle_s = *ms / 1000;
  return true;
}

bool read_max_size(MapDefinition& map, Bytes text) {
  const std::optional<MapSize> size = parse_map_size(text);
  map.max_size = size.value_or(map.max_size);
  return size.has_value();
}

bool read_yes_or_no(Bytes text, bool& field) {
  const bool yes = equal_ignore_case(text, "yes") || equal_ignore_case(text, "true");
  if (!yes && !equal_ignore_case(text, "no") && !equal_ignore_case(text, "false")) return false;
  field = yes;
  return true;
}

bool read_map_backup_count(MapDefinition& map, Bytes text) {
  const std::optional<int64_t> count = parse_int(text);
  if (count ? *count < 0 : !equal_ignore_case(text, kAsServer)) return false;
  map.backup_count = count;
  return true;
}

using Map = MapDefinition;

// ---- stores

constexpr std::array<Bytes, 2> kValueTypeNames = {"string", "json"};
constexpr std::array<Bytes, 3> kStoreWriteNames = {"none", "through", "behind"};
constexpr std::array<Bytes, 2> kStoreOnErrorNames = {"error", "miss"};
constexpr std::array<Bytes, 2> kTriggersNames = {"any", "own-row"};
constexpr std::array<Bytes, 2> kSqlTimeZoneNames = {"utc", "database"};
constexpr int64_t kStoreTimeMaxMs = 3'600'000;
constexpr Bytes kStoreTextAllowed = "a UTF-8 text of at most 4096 bytes, without zero bytes";

bool is_store_text(Bytes text) {
  return text.size() <= 4096 && is_utf8(text) && text.find('\0') == Bytes::npos;
}

bool read_store_kind(Map& map, Bytes text) {
  constexpr size_t kSocketBytesMax = 5 + 107;  // sockaddr_un
  const bool is_socket =
      text.starts_with("unix:/") && text.size() <= kSocketBytesMax && is_store_text(text);
  if (!is_socket && text != "none" && text != "http" &&
      !StoreSource{.kind = std::string(text)}.is_sql())
    return false;
  map.store.kind = text == "none" ? "" : text;
  return true;
}

bool read_store_headers(Map& map, Bytes text) {
  if (!parse_header_lines(text)) return false;
  map.store.headers = text;
  return true;
}

bool read_store_queue(Map& map, Bytes text) {
  const int64_t keys = parse_int(text).value_or(0);
  if (keys > 0) map.store_tuning.queue_keys = keys;
  return keys > 0;
}

bool read_max_stale(Map& map, Bytes text) {
  const int64_t ms = parse_duration_ms(text, kDayMs).value_or(0);
  if (ms >= 1000) map.store_tuning.max_stale_ms = ms;
  return ms >= 1000;
}

template <std::string StoreSource::*kField>
constexpr MapField store_text(Bytes name, Bytes doc, bool secret = false) {
  return {.name = name,
          .read =
              [](Map& map, Bytes text) {
                if (is_store_text(text)) map.store.*kField = text;
                return is_store_text(text);
              },
          .text = [](const Map& map) { return map.store.*kField; },
          .allowed = kStoreTextAllowed,
          .doc = doc,
          .guarded = true,
          .secret = secret};
}

template <int64_t StoreTuning::*kField, int64_t kLeastMs = 0>
constexpr MapField store_time(Bytes name, Bytes doc) {
  return {.name = name,
          .read =
              [](Map& map, Bytes text) {
                const std::optional<int64_t> ms = parse_duration_ms(text, kStoreTimeMaxMs);
                if (ms >= kLeastMs) map.store_tuning.*kField = *ms;
                return ms >= kLeastMs;
              },
          .text = [](const Map& map) { return duration_text(map.store_tuning.*kField); },
          .allowed = kLeastMs > 0 ? "a duration from 1ms to 1h"
                                  : "a duration of at most 1h, such as 500ms, or none",
          .doc = doc,
          .is_short_time = true};
}

// Follows a path of members, such as Map::store and then StoreSource::follows.
template <auto kMember, auto... kRest>
auto& member_at(auto& object) {
  if constexpr (sizeof...(kRest) == 0) {
    return object.*kMember;
  } else {
    return member_at<kRest...>(object.*kMember);
  }
}

template <auto... kPath>
constexpr MapField yes_or_no_field(Bytes name, Bytes doc) {
  return {
      .name = name,
      .read = [](Map& map, Bytes text) { return read_yes_or_no(text, member_at<kPath...>(map)); },
      .text = [](const Map& map) { return std::string(member_at<kPath...>(map) ? "yes" : "no"); },
      .allowed = "yes or no",
      .doc = doc};
}

template <const auto& kNames, auto... kPath>
constexpr MapField enumerated_field(Bytes name, Bytes allowed, Bytes doc, Bytes alias = {}) {
  return {
      .name = name,
      .alias = alias,
      .read = [](Map& map,
                 Bytes text) { return read_enumerator(kNames, text, member_at<kPath...>(map)); },
      .text =
          [](const Map& map) {
            return enumerator_text(kNames, std::optional(member_at<kPath...>(map)));
          },
      .allowed = allowed,
      .doc = doc};
}

constexpr MapField guarded_field(MapField field) {
  field.guarded = true;
  return field;
}

constexpr MapField kMapFields[] = {
    {.name = "ttl",
     .alias = "time-to-live-seconds",
     .read = read_map_ttl,
     .text = [](const Map& map) { return duration_text(map.ttl_ms); },
     .allowed = "a duration of at most 100 years, such as 500ms, 90s, 5m, 12h or 7d, or none",
     .doc = "The TTL of keys that are written without one."},
    enumerated_field<kTtlOnNames, &Map::ttl_on>(
        "ttl-on", "create or write",
        "Whether a key gets the map's TTL when it is created or replaced, or at every write."),
    {.name = "max-idle",
     .alias = "max-idle-seconds",
     .read = read_max_idle,
     .text = [](const Map& map) { return duration_text(map.max_idle_s * 1000); },
     .allowed = "a duration in whole seconds of at most 30 days, such as 90s or 10m, or none",
     .doc = "A key expires when nobody has read or written it for this long."},
    {.name = "max-size",
     .read = read_max_size,
     .text = [](const Map& map) { return map_size_text(map.max_size); },
     .allowed = "a size such as 2gb, a share of maxmemory such as 40%, a number of keys, or none",
     .doc = "The limit of the map on this node."},
    enumerated_field<kMapEvictionNames, &Map::eviction>(
        "eviction", "lru, lfu, random, ttl, none or server",
        "Which keys of the map are evicted. With none, a full map refuses writes.",
        "eviction-policy"),
    yes_or_no_field<&Map::compression>(
        "compression",
        "Whether strings and the inner blocks of lists and streams are kept compressed in "
        "memory. Strings use dictionaries of the map's own."),
    yes_or_no_field<&Map::persistence>(
        "persistence",
        "Whether the keys are written to the append-only log. In a failover group they always "
        "are."),
    enumerated_field<kMapFsyncNames, &Map::appendfsync>(
        "appendfsync", "always, everysec, no or server",
        "Under a stronger policy of the server, with everysec writes wait only for the kernel, "
        "and with no for nothing."),
    {.name = "backup-count",
     .read = read_map_backup_count,
     .text =
         [](const Map& map) {
           return map.backup_count ? to_text(*map.backup_count) : std::string(kAsServer);
         },
     .allowed = "a whole number from 0 on, or server",
     .doc = "With 0, replies about the map do not wait for synchronous replicas."},
    {.name = "store",
     .read = read_store_kind,
     .text = [](const Map& map) { return map.store.kind.empty() ? "none" : map.store.kind; },
     .allowed = "postgres, mysql, sqlite, http, unix:/path/of/a/socket or none",
     .doc = "The database or service from which absent keys are loaded.",
     .guarded = true},
    store_text<&StoreSource::address>(
        "store-address", "A connection string, a mysql:// URL, a SQLite file, or a URL with {key}.",
        true),
    store_text<&StoreSource::password_file>("store-password-file",
                                            "A file with the password of the store."),
    store_text<&StoreSource::ca_file>(
        "store-ca-file", "The authorities that an HTTP or MySQL store must be certified by."),
    {.name = "store-headers",
     .read = read_store_headers,
     .text = [](const Map& map) { return map.store.headers; },
     .allowed = kHeaderLinesAllowed,
     .doc = "Headers for the requests to an HTTP store, one on each line.",
     .guarded = true,
     .secret = true},
    store_text<&StoreSource::table>("table", "The table that holds the rows."),
    store_text<&StoreSource::columns>("columns",
                                      "The columns of value, or of key, value and any expiry. No "
                                      "value, * or (a, b) gives hashes."),
    guarded_field(yes_or_no_field<&Map::store, &StoreSource::strips_prefix>(
        "strip-prefix", "Whether the store sees keys without the prefix of the map.")),
    store_text<&StoreSource::load_sql>(
        "load", "SQL of your own that reads rows. With none, the application fills the map."),
    store_text<&StoreSource::save_sql>("save", "SQL of your own that writes a row."),
    store_text<&StoreSource::delete_sql>("delete", "SQL of your own that deletes a row."),
    guarded_field(enumerated_field<kStoreWriteNames, &Map::store, &StoreSource::write>(
        "write", "through, behind or none",
        "Whether a write reaches the store before its reply, after it, or not at all.")),
    store_time<&StoreTuning::write_delay_ms>("write-delay",
                                             "How long write-behind gathers changes."),
    store_text<&StoreSource::writer>(
        "store-writer",
        "Outside of a cluster: the name that a master and its replicas share for fencing."),
    store_time<&StoreTuning::timeout_ms, 1>("store-timeout",
                                            "How long a client waits for the store."),
    store_time<&StoreTuning::absent_ttl_ms>(
        "store-absent-ttl", "How long the server remembers that there is no such row."),
    enumerated_field<kStoreOnErrorNames, &Map::store_tuning, &StoreTuning::on_error>(
        "store-on-error", "error or miss", "What a read gets when its load fails."),
    {.name = "store-queue",
     .read = read_store_queue,
     .text = [](const Map& map) { return to_text(map.store_tuning.queue_keys); },
     .allowed = "a whole number from 1 on",
     .doc = "This many keys may wait for the store before writers have to wait too."},
    guarded_field(yes_or_no_field<&Map::store, &StoreSource::follows>(
        "follow", "Whether a key is dropped when anybody changes its row in the store.")),
    store_text<&StoreSource::follow_tables>("follow-tables",
                                            "The tables that a value is made from, each with its "
                                            "column of keys, or with a path such as "
                                            "brands.id -> products.brand."),
    {.name = "max-stale",
     .read = read_max_stale,
     .text = [](const Map& map) { return duration_text(map.store_tuning.max_stale_ms); },
     .allowed = "a duration from 1s to 1d",
     .doc = "With follow, a read shows each commit that is older than this, or gets an error.",
     .is_short_time = true},
    guarded_field(enumerated_field<kValueTypeNames, &Map::store, &StoreSource::value_type>(
        "value-type", "string or json",
        "Whether the value of a row is a string or a JSON document.")),
    yes_or_no_field<&Map::tier>(
        "tier",
        "Whether cold values move to tier-dir at a memory limit, before any key is evicted."),
    guarded_field(enumerated_field<kSqlTimeZoneNames, &Map::store, &StoreSource::sql_time_zone>(
        "sql-time-zone", "utc or database", "The time zone in which MySQL runs SQL of your own.")),
    guarded_field(yes_or_no_field<&Map::store, &StoreSource::inserts>(
        "insert", "Whether a write may insert a row into a SQL table.")),
    guarded_field(yes_or_no_field<&Map::store, &StoreSource::mirrors>(
        "mirror",
        "Whether a followed map keeps all rows of its table, so that searches see them all.")),
    guarded_field(enumerated_field<kTriggersNames, &Map::store, &StoreSource::triggers>(
        "triggers", "any or own-row",
        "Which rows the triggers of a SQL table use. With own-row, other writes may overtake.")),
};

}  // namespace

std::span<const MapField> map_fields() { return kMapFields; }

const MapField* find_map_field(Bytes name) {
  for (const MapField& field : kMapFields) {
    if (equal_ignore_case(field.name, name) ||
        (!field.alias.empty() && equal_ignore_case(field.alias, name)))
      return &field;
  }
  return nullptr;
}

// Every configuration file can hold such a name, since TOML must be UTF-8.
Status check_map_name(Bytes name) {
  if (name.size() > kMapNameBytesMax)
    return Error{formatted("the name of a map has at most {} bytes", kMapNameBytesMax)};
  if (!is_utf8(name)) return Error{"the name of a map must be UTF-8"};
  if (database_of_map(name) || (!name.empty() && name.find('*') == name.size() - 1)) return Ok{};
  return Error{
      "the name of a map is a prefix with one * at the end, such as session:*, or a database, "
      "such as db:3"};
}

bool may_hold_password(Bytes text) {
  return text.find("://") != Bytes::npos || text.find("password=") != Bytes::npos;
}

Status set_map_field(MapDefinition& map, Bytes field, Bytes text) {
  const MapField* const row = find_map_field(field);
  if (row == nullptr) {
    const auto known = join(kMapFields, ", ", [](const MapField& each) { return each.name; });
    const Bytes shown = may_hold_password(field) ? "(hidden)" : field;
    return Error{"a map has no field '" + printable(shown, kMapTextShown) + "': its fields are " +
                 known};
  }
  if (row->read(map, text)) return Ok{};
  const std::string wrong = row->secret || may_hold_password(text)
                                ? ""
                                : ", not '" + printable(text, kMapTextShown) + "'";
  return Error{std::string(row->name) + " must be " + std::string(row->allowed) + wrong};
}

std::vector<std::string> map_args(const MapDefinition& map) {
  std::vector<std::string> words;
  for (const MapField& field : kMapFields) {
    std::string text = field.text(map);
    if (text == field.text({})) continue;
    words.emplace_back(field.name);
    words.push_back(std::move(text));
  }
  return words;
}

const MapDefinition* find_map(const Options& options, Bytes name) {
  const auto map = std::ranges::find(options.maps, name, &MapDefinition::name);
  return map == options.maps.end() ? nullptr : &*map;
}

uint64_t map_bytes_max(const MapDefinition& map, const Options& options) {
  const auto [unit, amount] = map.max_size;
  if (unit != MapSize::Unit::kPercent) return unit == MapSize::Unit::kBytes ? amount : 0;
  return std::max<uint64_t>(options.maxmemory / 100 * amount, 1);
}

}  // namespace cobnut
