#include "commands/client/client_view.h"

#include <algorithm>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/values.h"

namespace cobnut {
namespace {

constexpr Bytes kFlagLetters = "AbBcdeIMNOPrRStTuUx";  // Redis's client flags, and Valkey's I

// The type as client_type() names it. Empty: there is no such type.
Bytes type_named(Bytes arg) {
  constexpr std::pair<Bytes, Bytes> kTypes[] = {{"normal", "normal"},  {"master", "master"},
                                                {"primary", "master"}, {"replica", "replica"},
                                                {"slave", "replica"},  {"pubsub", "pubsub"}};
  for (const auto& [name, type] : kTypes) {
    if (equal_ignore_case(arg, name)) return type;
  }
  return {};
}

}  // namespace

enum class ClientFilter::Field : uint8_t {
  kId,
  kType,
  kAddress,
  kLocalAddress,
  kIp,
  kUser,
  kName,
  kLibraryName,
  kLibraryVersion,
  kFlags,
  kCapabilities,
  kDatabase,
  kAge,
  kIdle,
};

// Every one but MAXAGE and IDLE also with NOT- before it.
bool ClientFilter::known(Bytes option, Field* field, bool* negated) {
  constexpr std::pair<Bytes, Field> kFields[] = {
      {"id", Field::kId},
      {"type", Field::kType},
      {"addr", Field::kAddress},
      {"laddr", Field::kLocalAddress},
      {"ip", Field::kIp},
      {"user", Field::kUser},
      {"name", Field::kName},
      {"lib-name", Field::kLibraryName},
      {"lib-ver", Field::kLibraryVersion},
      {"flags", Field::kFlags},
      {"capa", Field::kCapabilities},
      {"db", Field::kDatabase},
      {"maxage", Field::kAge},
      {"idle", Field::kIdle},
  };
  *negated = option.size() > 4 && equal_ignore_case(option.substr(0, 4), "not-");
  if (*negated) option.remove_prefix(4);
  for (const auto& [name, known_field] : kFields) {
    if (!equal_ignore_case(option, name)) continue;
    *field = known_field;
    return !*negated || (known_field != Field::kAge && known_field != Field::kIdle);
  }
  return false;
}

ClientFilter ClientFilter::of_address(Bytes address) {
  ClientFilter filter;
  filter.criteria_.push_back({.field = Field::kAddress, .text = address});
  return filter;
}

// One or more; a list ends at the next option.
bool ClientFilter::read_ids(Context& cx, Args args, size_t* at, For what, Criterion* criterion) {
  const Bytes error = what == For::kKill ? err::kClientIdRange : err::kClientId;
  for (; *at < args.size(); ++*at) {
    const std::optional<int64_t> id = parse_int(args[*at]);
    Field field{};
    bool negated = false;
    const bool is_option = what == For::kKill || known(args[*at], &field, &negated) ||
                           equal_ignore_case(args[*at], "skipme");
    if (!id && is_option && !criterion->ids.empty()) return true;
    if (!id || (what == For::kKill && *id < 1)) return failed(cx, error);
    criterion->ids.push_back(*id);
  }
  return true;
}

bool ClientFilter::read_number(Context& cx, Bytes value, Criterion* criterion) {
  if (criterion->field == Field::kDatabase) {
    const std::optional<int> db = database_argument(cx, value);
    criterion->number = db.value_or(0);
    return db.has_value();
  }
  const bool age = criterion->field == Field::kAge;
  const std::optional<int64_t> number =
      integer_argument(cx, value, age ? err::kMaxAgeNotInteger : err::kIdleNotInteger);
  if (!number) return false;
  if (*number < 1) return failed(cx, age ? err::kMaxAgeRange : err::kIdleRange);
  criterion->number = *number;
  return true;
}

// The value at *at, which is moved past it. False: the error is replied.
bool ClientFilter::read_value(Context& cx, Args args, size_t* at, For what, Criterion* criterion) {
  if (criterion->field == Field::kId) return read_ids(cx, args, at, what, criterion);
  const Bytes value = args[(*at)++];
  criterion->text = value;
  switch (criterion->field) {
    case Field::kType:
      criterion->text = type_named(value);
      if (!criterion->text.empty()) return true;
      cx.reply.error_format(err::kClientType, shown_size(value), value.data());
      return false;
    case Field::kUser:
      if (cx.server.users.find(value) != nullptr) return true;
      cx.reply.error_format(err::kNoSuchUser, shown_size(value), value.data());
      return false;
    case Field::kFlags:
      if (!value.empty() && value.find_first_not_of(kFlagLetters) == Bytes::npos) return true;
      cx.reply.error_format(err::kClientFlags, shown_size(value), value.data());
      return false;
    case Field::kCapabilities:
      if (value.find_first_not_of('r') == Bytes::npos) return true;
      cx.reply.error_format(err::kClientCapability, criterion->negated ? "NOT-CAPA" : "provided",
                            shown_size(value), value.data());
      return false;
    case Field::kDatabase:
    case Field::kAge:
    case Field::kIdle:
      return read_number(cx, value, criterion);
    default:
      return true;
  }
}

// The same option again takes the place of the first.
std::optional<ClientFilter> ClientFilter::parse(Context& cx, Args args, For what) {
  ClientFilter filter;
  filter.skip_me_ = what == For::kKill;
  for (size_t i = 2; i < args.size();) {
    const Bytes option = args[i++];
    if (i == args.size()) return nothing(cx, err::kSyntax);
    if (equal_ignore_case(option, "skipme")) {
      const bool yes = equal_ignore_case(args[i], "yes");
      if (!yes && !equal_ignore_case(args[i], "no")) return nothing(cx, err::kSyntax);
      filter.skip_me_ = yes;
      i++;
      continue;
    }
    Criterion criterion{};
    if (!known(option, &criterion.field, &criterion.negated)) return nothing(cx, err::kSyntax);
    if (!read_value(cx, args, &i, what, &criterion)) return std::nullopt;
    std::erase_if(filter.criteria_, [&](const Criterion& other) {
      return other.field == criterion.field && other.negated == criterion.negated;
    });
    filter.criteria_.push_back(std::move(criterion));
  }
  return filter;
}

bool ClientFilter::holds(Context& cx, const Criterion& criterion, const ClientInfo& info,
                         int64_t now_ms) {
  const Bytes text = criterion.text;
  switch (criterion.field) {
    case Field::kId:
      return std::ranges::find(criterion.ids, static_cast<int64_t>(info.id)) != criterion.ids.end();
    case Field::kType:
      return client_type(info) == text;
    case Field::kAddress:
      return info.address == text;
    case Field::kLocalAddress:
      return info.local_address == text;
    case Field::kIp:
      return Bytes(info.address).substr(0, info.address.rfind(':')) == text;
    case Field::kUser:
      return cx.server.clients.user_name(info) == text;
    case Field::kName:
      return cx.server.clients.name(info) == text;
    case Field::kLibraryName:
      return cx.server.clients.library(info).name == text;
    case Field::kLibraryVersion:
      return cx.server.clients.library(info).version == text;
    case Field::kFlags: {
      const std::string flags = client_flags(info, cx.session);
      return std::ranges::all_of(text, [&](char c) { return flags.find(c) != std::string::npos; });
    }
    case Field::kCapabilities:
      return text.empty() || info.takes_redirects.load(std::memory_order_relaxed);
    case Field::kDatabase:
      return info.db.load(std::memory_order_relaxed) == criterion.number;
    case Field::kAge:
      return client_age_s(info, now_ms) >= criterion.number;
    case Field::kIdle:
      return client_idle_s(info, now_ms) >= criterion.number;
  }
  return false;
}

bool ClientFilter::matches(Context& cx, const ClientInfo& info, int64_t now_ms) const {
  if (info.is_killed()) return false;  // as good as gone
  if (skip_me_ && info.id == cx.session->client.id) return false;
  return std::ranges::all_of(criteria_, [&](const Criterion& criterion) {
    return holds(cx, criterion, info, now_ms) != criterion.negated;
  });
}

std::vector<std::shared_ptr<ClientInfo>> matching_clients(Context& cx, const ClientFilter& filter) {
  std::vector<std::shared_ptr<ClientInfo>> clients = cx.server.clients.all();
  const int64_t now_ms = monotonic_clock_ms();
  std::erase_if(clients, [&](const auto& info) { return !filter.matches(cx, *info, now_ms); });
  return clients;
}

}  // namespace cobnut
