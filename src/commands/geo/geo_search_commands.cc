// Geo: searches around a point, or in a polygon.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/geo/geo_commands.h"
#include "commands/zset/zset_commands.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// -- what is asked for

enum class Order : uint8_t { kNone, kAscending, kDescending };

struct Search {
  // what the command is
  bool has_from_and_by = false;  // GEOSEARCH, GEOSEARCHSTORE
  bool may_store = false;        // GEORADIUS, GEORADIUSBYMEMBER
  std::optional<Bytes> destination;
  // what it asks for
  geo::Shape shape;
  double unit = 1;  // meters
  bool from_member = false, from_position = false, by_radius = false, by_box = false;
  bool by_polygon = false;
  bool with_distance = false, with_hash = false, with_position = false;
  bool store_distance = false;
  bool any = false;
  int64_t count = 0;  // 0: all
  Order order = Order::kNone;
};

// Not negative, in meters.
std::optional<double> length_argument(Context& cx, Bytes text, Bytes malformed, Bytes negative) {
  const auto length = parse_double(text);
  if (length && *length >= 0) return length;
  return nothing(cx, length ? negative : malformed);
}

bool parse_radius(Context& cx, Bytes radius, Bytes unit, Search* search) {
  const auto length = length_argument(cx, radius, err::kGeoRadiusNotFloat, err::kGeoRadiusNegative);
  if (!length) return false;
  const auto meters = unit_argument(cx, unit);
  if (!meters) return false;
  search->unit = *meters;
  search->shape.radius_m = *length * *meters;
  search->by_radius = true;
  return true;
}

bool parse_box(Context& cx, Bytes width, Bytes height, Bytes unit, Search* search) {
  const auto wide = parse_double(width);
  const auto high = wide ? parse_double(height) : std::nullopt;
  if (!high) return failed(cx, wide ? err::kGeoHeightNotFloat : err::kGeoWidthNotFloat);
  if (*wide < 0 || *high < 0) return failed(cx, err::kGeoBoxNegative);
  const auto meters = unit_argument(cx, unit);
  if (!meters) return false;
  search->unit = *meters;
  search->shape.is_box = true;
  search->shape.width_m = *wide * *meters;
  search->shape.height_m = *high * *meters;
  search->by_box = true;
  return true;
}

// `argv` follow BYPOLYGON: a count, and that many positions. A polygon has its own center.
bool parse_polygon(Context& cx, std::span<const Bytes> argv, Search* search) {
  constexpr int64_t kVerticesMin = 3;
  const std::optional<int64_t> count = parse_int(argv[0]);
  const bool is_number = count && *count >= INT32_MIN && *count <= INT32_MAX;
  if (!is_number || *count < kVerticesMin || *count > (std::ssize(argv) - 1) / 2)
    return failed(cx, is_number ? err::kGeoFewVertices : err::kGeoVertexCount);
  std::vector<geo::Coordinates> vertices;
  for (size_t i = 1; std::ssize(vertices) < *count; i += 2) {
    const auto vertex = position_argument(cx, argv[i], argv[i + 1]);
    if (!vertex) return false;
    vertices.push_back(*vertex);
  }
  search->shape = geo::Shape::polygon(std::move(vertices));
  search->by_polygon = true;
  return true;
}

// If the key does not exist, the member is not looked up: the search finds nothing.
bool center_on_member(Context& cx, const ZsetView& zset, Bytes member, Search* search) {
  search->from_member = true;
  if (!zset.exists()) return true;
  const auto score = zset.score(member);
  if (!score) return failed(cx, err::kGeoMember);
  search->shape.center = geo::position_of(*score);
  return true;
}

bool center_on_position(Context& cx, Bytes longitude, Bytes latitude, Search* search) {
  const auto position = position_argument(cx, longitude, latitude);
  if (!position) return false;
  search->shape.center = *position;
  search->from_position = true;
  return true;
}

// Options that are one argument alone. False: it is none of them.
bool take_flag(Bytes arg, Search* search) {
  if (equal_ignore_case(arg, "withdist"))
    search->with_distance = true;
  else if (equal_ignore_case(arg, "withhash"))
    search->with_hash = true;
  else if (equal_ignore_case(arg, "withcoord"))
    search->with_position = true;
  else if (equal_ignore_case(arg, "any"))
    search->any = true;
  else if (equal_ignore_case(arg, "asc"))
    search->order = Order::kAscending;
  else if (equal_ignore_case(arg, "desc"))
    search->order = Order::kDescending;
  else if (search->has_from_and_by && search->destination && equal_ignore_case(arg, "storedist"))
    search->store_distance = true;
  else
    return false;
  return true;
}

bool parse_count(Context& cx, Bytes text, Search* search) {
  const auto count = integer_argument(cx, text);
  if (!count) return false;
  search->count = *count;
  if (*count > 0) return true;
  return failed(cx, err::kGeoCount);
}

// How many arguments the option at argv[0] takes after it, once it is read; nothing: an error is
// replied.
std::optional<size_t> take_option(Context& cx, const ZsetView& zset, std::span<const Bytes> argv,
                                  Search* search) {
  const Bytes arg = argv[0];
  const size_t behind = argv.size() - 1;
  const auto taken = [](bool fine, size_t count) {
    return fine ? std::optional(count) : std::nullopt;
  };
  if (take_flag(arg, search)) return 0;
  if (behind >= 1 && equal_ignore_case(arg, "count"))
    return taken(parse_count(cx, argv[1], search), 1);
  if (search->may_store && behind >= 1 &&
      (equal_ignore_case(arg, "store") || equal_ignore_case(arg, "storedist"))) {
    search->destination = argv[1];
    search->store_distance = arg.size() > 5;
    return 1;
  }
  const bool has_center = search->from_member || search->from_position;
  if (search->has_from_and_by && behind >= 2 && !has_center && !search->by_radius &&
      !search->by_box && equal_ignore_case(arg, "bypolygon")) {
    if (!parse_polygon(cx, argv.subspan(1), search)) return std::nullopt;
    return 1 + 2 * search->shape.vertices.size();
  }
  if (search->has_from_and_by && !search->by_polygon) {
    if (behind >= 1 && !search->from_position && equal_ignore_case(arg, "frommember"))
      return taken(center_on_member(cx, zset, argv[1], search), 1);
    if (behind >= 2 && !search->from_member && equal_ignore_case(arg, "fromlonlat"))
      return taken(center_on_position(cx, argv[1], argv[2], search), 2);
    if (behind >= 2 && !search->by_box && equal_ignore_case(arg, "byradius"))
      return taken(parse_radius(cx, argv[1], argv[2], search), 2);
    if (behind >= 3 && !search->by_radius && equal_ignore_case(arg, "bybox"))
      return taken(parse_box(cx, argv[1], argv[2], argv[3], search), 3);
  }
  return nothing(cx, err::kSyntax);
}

// False: an error is replied. `name`: as the client wrote it.
bool parse_search_options(Context& cx, const ZsetView& zset, std::span<const Bytes> argv,
                          Bytes name, Search* search) {
  for (size_t i = 0; i < argv.size(); ++i) {
    const auto taken = take_option(cx, zset, argv.subspan(i), search);
    if (!taken) return false;
    i += *taken;
  }
  if (search->destination &&
      (search->with_distance || search->with_hash || search->with_position)) {
    return failed(cx,
                  search->has_from_and_by ? err::kGeoSearchStoreWith : err::kGeoRadiusStoreWith);
  }
  const bool needs_from_and_by = search->has_from_and_by && !search->by_polygon;
  if (needs_from_and_by && !search->from_member && !search->from_position) {
    cx.reply.error_format(err::kGeoNoCenter, shown_size(name), name.data());
    return false;
  }
  if (needs_from_and_by && !search->by_radius && !search->by_box) {
    cx.reply.error_format(err::kGeoNoShape, shown_size(name), name.data());
    return false;
  }
  if (search->any && search->count == 0) return failed(cx, err::kGeoAny);
  return true;
}

// -- what is found

struct Point {
  std::string member;
  double score, distance;
};

std::vector<Point> points_in(const ZsetView& zset, const Search& search, CommandMemory& memory) {
  std::vector<Point> points;
  const size_t most = search.any ? static_cast<size_t>(search.count) : SIZE_MAX;
  const geo::Cover cover = geo::cover_of(search.shape);
  for (size_t i = 0; i < cover.count && points.size() < most; i++) {
    const size_t begin = zset.rank_of_score(cover.ranges[i].first, false);
    const size_t end = zset.rank_of_score(cover.ranges[i].end, false);
    zset.visit(zset.slice(begin, end, false), [&](Bytes member, double score) {
      double distance;
      if (search.shape.contains(geo::position_of(score), &distance))
        memory.push(points, {std::string(member), score, distance}, member.size());
      return points.size() < most;
    });
  }
  // The nearest of them, unless any will do.
  Order order = search.order;
  if (search.count > 0 && order == Order::kNone && !search.any) order = Order::kAscending;
  if (order == Order::kAscending)
    std::ranges::stable_sort(points, {}, &Point::distance);
  else if (order == Order::kDescending)
    std::ranges::stable_sort(points, std::ranges::greater(), &Point::distance);
  if (search.count > 0 && points.size() > static_cast<uint64_t>(search.count))
    points.resize(static_cast<size_t>(search.count));
  return points;
}

void reply_points(Context& cx, const std::vector<Point>& points, const Search& search) {
  const size_t parts = 1u + search.with_distance + search.with_hash + search.with_position;
  cx.reply.array(points.size());
  for (const Point& point : points) {
    if (parts > 1) cx.reply.array(parts);
    cx.reply.bulk(point.member);
    if (search.with_distance) reply_distance(cx, point.distance / search.unit);
    if (search.with_hash) cx.reply.integer(static_cast<int64_t>(point.score));
    if (search.with_position) reply_position(cx, geo::position_of(point.score));
  }
}

void store_points(Context& cx, const std::vector<Point>& points, const Search& search) {
  const Key destination(*search.destination);
  CommandMemory memory(cx);
  if (!memory.reserve(points.size() * kZsetResultBytes)) return;
  ZsetResult result;
  result.reserve(points.size());
  for (const Point& point : points)
    result.add(point.member, search.store_distance ? point.distance / search.unit : point.score);
  if (!memory.finish()) return;
  reply_stored(cx, destination, result,
               search.has_from_and_by ? Event::kGeosearchstore : Event::kGeoradiusstore);
}

void run_search(Context& cx, const ZsetView& zset, const Search& search) {
  CommandMemory memory(cx);
  const std::vector<Point> points =
      zset.exists() ? points_in(zset, search, memory) : std::vector<Point>();
  if (!memory.finish()) return;
  if (search.destination) return store_points(cx, points, search);
  reply_points(cx, points, search);
}

// -- commands

void search_radius(Context& cx, Args args, bool by_member, bool may_store) {
  Search search{.may_store = may_store};
  const Key key(args[1]);
  const auto zset = zset_to_read(cx, key);
  if (!zset) return;
  const size_t base = by_member ? 5 : 6;  // arguments before the options
  if (by_member) {
    if (!center_on_member(cx, *zset, args[2], &search)) return;
  } else if (!center_on_position(cx, args[2], args[3], &search)) {
    return;
  }
  // Redis does not look at the radius when there is no member to be near to.
  if (!by_member || zset->exists()) {
    if (!parse_radius(cx, args[base - 2], args[base - 1], &search)) return;
  }
  if (!parse_search_options(cx, *zset, args.argv().subspan(base), args[0], &search)) return;
  run_search(cx, *zset, search);
}

void cmd_georadius(Context& cx, Args args) { search_radius(cx, args, false, true); }
void cmd_georadius_ro(Context& cx, Args args) { search_radius(cx, args, false, false); }
void cmd_georadiusbymember(Context& cx, Args args) { search_radius(cx, args, true, true); }
void cmd_georadiusbymember_ro(Context& cx, Args args) { search_radius(cx, args, true, false); }

void cmd_geosearch(Context& cx, Args args) {
  Search search{.has_from_and_by = true};
  const Key key = args.key();
  const auto zset = zset_to_read(cx, key);
  if (!zset) return;
  if (!parse_search_options(cx, *zset, args.argv().subspan(2), args[0], &search)) return;
  run_search(cx, *zset, search);
}

void cmd_geosearchstore(Context& cx, Args args) {
  Search search{.has_from_and_by = true, .destination = args[1]};
  const Key key = args.key(1);
  const auto zset = zset_to_read(cx, key);
  if (!zset) return;
  if (!parse_search_options(cx, *zset, args.argv().subspan(3), args[0], &search)) return;
  run_search(cx, *zset, search);
}

// The key after the last such option from argument `from` on. The command writes to that one, so
// the user's rights must be checked for it.
KeyRange key_behind(std::span<const Bytes> argv, size_t from, Bytes keyword) {
  KeyRange found;
  for (size_t i = from; i + 1 < argv.size(); i++) {
    if (equal_ignore_case(argv[i], keyword)) found = {.first = i + 1, .count = 1};
    if (equal_ignore_case(argv[i], "store") || equal_ignore_case(argv[i], "storedist")) i++;
  }
  return found;
}
template <size_t kFrom>
KeyRange search_store_key(std::span<const Bytes> argv) {
  return key_behind(argv, kFrom, "store");
}
template <size_t kFrom>
KeyRange storedist_key(std::span<const Bytes> argv) {
  return key_behind(argv, kFrom, "storedist");
}
template <size_t kFrom>
constexpr KeyUse kRadiusKeys[] = {{{1, 1, 1}, "RO access"},
                                  {{.first = kFrom,
                                    .last = kFrom,
                                    .step = 1,
                                    .keyword = "STORE",
                                    .find = search_store_key<kFrom>},
                                   "OW update"},
                                  {{.first = kFrom,
                                    .last = kFrom,
                                    .step = 1,
                                    .keyword = "STOREDIST",
                                    .find = storedist_key<kFrom>},
                                   "OW update"}};
constexpr KeyUse kSearchStoreKeys[] = {{{1, 1, 1}, "OW update"}, {{2, 2, 1}, "RO access"}};
constexpr std::string_view kSearchCost =
    "O(N+log(M)), where N is the number of elements in the cells that cover the shape and M the "
    "number of elements in it.";

constexpr CommandSpec kGeoSearchRows[] = {
    {.name = "georadius",
     .run = cmd_georadius,
     .arity = -6,
     .flags = kWrite | kDenyOom | kMovableKeys,
     .keys = {1, 1, 1},
     .key_uses = kRadiusKeys<6>,
     .route = Route::kCustom,
     .since = "3.2.0",
     .complexity = kSearchCost,
     .summary = "Finds the members within a distance of a position, and may store them.",
     .syntax = "key longitude:double latitude:double radius:double unit{M | KM | FT | MI} "
               "[WITHCOORD] [WITHDIST] [WITHHASH] [count-block{COUNT count [ANY@6.2.0]}] "
               "[order{ASC | DESC}] [store{STORE storekey:key#1 | STOREDIST storedistkey:key#2}]",
     .history = "6.2.0 ANY behind COUNT.\n7.0.0 Units in upper case.\n",
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument"},
    {.name = "georadius_ro",
     .run = cmd_georadius_ro,
     .arity = -6,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "3.2.10",
     .complexity = kSearchCost,
     .summary = "Finds the members within a distance of a position.",
     .syntax =
         "key longitude:double latitude:double radius:double unit{M | KM | FT | MI} [WITHCOORD] "
         "[WITHDIST] [WITHHASH] [count-block{COUNT count [ANY@6.2.0]}] [order{ASC | DESC}]",
     .history = "6.2.0 ANY behind COUNT.\n",
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH` with the `BYRADIUS` argument"},
    {.name = "georadiusbymember",
     .run = cmd_georadiusbymember,
     .arity = -5,
     .flags = kWrite | kDenyOom | kMovableKeys,
     .keys = {1, 1, 1},
     .key_uses = kRadiusKeys<5>,
     .route = Route::kCustom,
     .since = "3.2.0",
     .complexity = kSearchCost,
     .summary = "Finds the members within a distance of a member, and may store them.",
     .syntax = "key member radius:double unit{M | KM | FT | MI} [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[count-block{COUNT count [ANY]}] [order{ASC | DESC}] [store{STORE storekey:key#1 | "
               "STOREDIST storedistkey:key#2}]",
     .history = "7.0.0 Units in upper case.\n",
     .deprecated_since = "6.2.0",
     .replaced_by =
         "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments"},
    {.name = "georadiusbymember_ro",
     .run = cmd_georadiusbymember_ro,
     .arity = -5,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "3.2.10",
     .complexity = kSearchCost,
     .summary = "Finds the members within a distance of a member.",
     .syntax = "key member radius:double unit{M | KM | FT | MI} [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[count-block{COUNT count [ANY]}] [order{ASC | DESC}]",
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments"},
    {.name = "geosearch",
     .run = cmd_geosearch,
     .arity = -7,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "6.2.0",
     .complexity = kSearchCost,
     .summary = "Finds the members in a circle, a box or a polygon.",
     .syntax =
         "key [from{FROMMEMBER member | FROMLONLAT fromlonlat{longitude:double latitude:double}}] "
         "by{circle{BYRADIUS radius:double unit{M | KM | FT | MI}} | box{BYBOX width:double "
         "height:double unit{M | KM | FT | MI}} | "
         "polygon@9.0.0{BYPOLYGON num-vertices:integer vertices{longitude:double "
         "latitude:double}...}} "
         "[order{ASC | DESC}] [count-block{COUNT count [ANY]}] [WITHCOORD] [WITHDIST] [WITHHASH]",
     .history = "7.0.0 Units in upper case.\n9.0.0 BYPOLYGON.\n"},
    {.name = "geosearchstore",
     .run = cmd_geosearchstore,
     .arity = -8,
     .flags = kWrite | kDenyOom,
     .keys = {1, 2, 1},
     .key_uses = kSearchStoreKeys,
     .since = "6.2.0",
     .complexity = kSearchCost,
     .summary = "Stores the members in a circle, a box or a polygon in another key.",
     .syntax = "destination:key source:key#1 [from{FROMMEMBER member | FROMLONLAT "
               "fromlonlat{longitude:double latitude:double}}] "
               "by{circle{BYRADIUS radius:double unit{M | KM | FT | MI}} | box{BYBOX width:double "
               "height:double unit{M | KM | FT | MI}} | "
               "polygon@9.0.0{BYPOLYGON num-vertices:integer vertices{longitude:double "
               "latitude:double}...}} "
               "[order{ASC | DESC}] [count-block{COUNT count [ANY]}] [STOREDIST]",
     .history = "7.0.0 Units in upper case.\n9.0.0 BYPOLYGON.\n"},
};

}  // namespace

constinit const std::span<const CommandSpec> kGeoSearchCommands =
    command_rows<kGeoSearchRows, kGeoGroup>();

}  // namespace cobnut
