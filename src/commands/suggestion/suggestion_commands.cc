// The FT.SUG commands, which complete what a user types into a search box. A dictionary is a plain
// key, and has nothing to do with indexes. As in Redis, its changes send no notification.
#include <algorithm>
#include <cmath>
#include <optional>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "server_state/server.h"
#include "types/suggestion/completion.h"
#include "types/suggestion/dictionary.h"

namespace cobnut {

namespace err {
constexpr Bytes kSuggestionScore = "ERR invalid score";
constexpr Bytes kSuggestionMax = "ERR MAX needs a positive integer";
}  // namespace err

namespace {

using suggestion::Dictionary;

constexpr size_t kCompletionsDefault = 5;
// A larger MAX is fine as long as fewer suggestions match.
constexpr size_t kCompletionsMax = 10'000;

Dictionary& dictionary_to_edit(Found found) {
  return static_cast<Dictionary&>(*found->collection());
}

void reply_unknown_suggestion_option(Context& cx, Bytes option) {
  cx.reply.error_format("ERR unknown argument '%.*s'", shown_size(option), option.data());
}

// ---- changing

struct SugaddRequest {
  Bytes text;
  float score = 0;
  bool increments = false;
  std::optional<Bytes> payload = {};  // Without one, a suggestion keeps its payload.
};

// Returns nothing if it has replied an error.
std::optional<SugaddRequest> sugadd_request(Context& cx, Args args) {
  const std::optional<double> score = parse_double(args[3]);
  if (!score) return nothing(cx, err::kSuggestionScore);
  SugaddRequest request{.text = args[2], .score = static_cast<float>(*score)};
  for (size_t i = 4; i < args.size(); i++) {
    if (equal_ignore_case(args[i], "incr")) {
      request.increments = true;
    } else if (!equal_ignore_case(args[i], "payload")) {
      reply_unknown_suggestion_option(cx, args[i]);
      return std::nullopt;
    } else if (++i == args.size()) {
      return nothing(cx, err::kSyntax);
    } else {
      request.payload = args[i];
    }
  }
  if (suggestion::is_within_limits(request.text, request.payload.value_or(""))) return request;
  cx.reply.error_format("ERR a suggestion may have at most %zu bytes, and its payload %zu",
                        suggestion::kTextBytesMax, suggestion::kPayloadBytesMax);
  return std::nullopt;
}

void sugadd_first(Context& cx, const Key& key, const SugaddRequest& request) {
  CollectionHeap& heap = cx.keys.at(key).heap();
  auto* const dictionary = new Dictionary(heap);
  dictionary->set(request.text, request.score, request.payload.value_or(""));
  if (!written(cx, cx.keys.put(key, Found(), value_of(dictionary), kNoExpiry, Event::kNone)))
    return heap.discard(dictionary);
  cx.reply.integer(1);
}

void cmd_ft_sugadd(Context& cx, Args args) {
  const std::optional<SugaddRequest> request = sugadd_request(cx, args);
  if (!request) return;
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kSuggestions)) return;
  if (!found) return sugadd_first(cx, key, *request);

  Dictionary& dictionary = dictionary_to_edit(found);
  const suggestion::Suggestion* const old = dictionary.find(request->text);
  const bool adds = old != nullptr && request->increments;
  const float score = adds ? old->score + request->score : request->score;
  if (std::isnan(score)) return cx.reply.error(err::kSuggestionScore);
  dictionary.set(request->text, score,
                 request->payload.value_or(old == nullptr ? Bytes() : old->payload()));
  cx.keys.at(key).committed(cx.keys.db(), key, Event::kNone);
  cx.reply.integer(static_cast<int64_t>(dictionary.elements()));
}

void cmd_ft_sugdel(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kSuggestions)) return;
  if (!found || !dictionary_to_edit(found).erase(args[2])) return cx.reply.integer(0);
  cx.keys.at(key).committed(cx.keys.db(), key, Event::kNone);
  if (found->collection()->elements() == 0) cx.keys.remove(key, found, Event::kDel);
  cx.reply.integer(1);
}

// ---- reading

struct SuggetOptions {
  size_t max = kCompletionsDefault;
  bool is_fuzzy = false, with_scores = false, with_payloads = false;
};

// Returns nothing if it has replied an error.
std::optional<SuggetOptions> sugget_options(Context& cx, Args args) {
  SuggetOptions options;
  for (size_t i = 3; i < args.size(); i++) {
    if (equal_ignore_case(args[i], "fuzzy")) {
      options.is_fuzzy = true;
    } else if (equal_ignore_case(args[i], "withscores")) {
      options.with_scores = true;
    } else if (equal_ignore_case(args[i], "withpayloads")) {
      options.with_payloads = true;
    } else if (equal_ignore_case(args[i], "max")) {
      const int64_t max = ++i < args.size() ? parse_int(args[i]).value_or(0) : 0;
      if (max < 1) return nothing(cx, err::kSuggestionMax);
      options.max = static_cast<size_t>(max);
    } else {
      reply_unknown_suggestion_option(cx, args[i]);
      return std::nullopt;
    }
  }
  return options;
}

void cmd_ft_sugget(Context& cx, Args args) {
  const std::optional<SuggetOptions> options = sugget_options(cx, args);
  if (!options) return;
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSuggestions)) return;
  if (entry == nullptr) return cx.reply.array(0);

  const suggestion::Matches matches(Dictionary::of(*entry), args[2], options->is_fuzzy);
  const size_t count = std::min(options->max, matches.size());
  if (count > kCompletionsMax) {
    return cx.reply.error_format("ERR a reply may have at most %zu suggestions: lower MAX",
                                 kCompletionsMax);
  }
  cx.reply.array(count * (1 + options->with_scores + options->with_payloads));
  for (const auto& [each, rank] : matches.best(count)) {
    cx.reply.bulk(each->text());
    if (options->with_scores) cx.reply.real(rank);
    if (options->with_payloads)
      each->payload().empty() ? cx.reply.null() : cx.reply.bulk(each->payload());
  }
}

void cmd_ft_suglen(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSuggestions)) return;
  cx.reply.integer(entry == nullptr ? 0 : static_cast<int64_t>(entry->collection()->elements()));
}

constexpr CommandSpec kSuggestionRows[] = {
    {.name = "ft.sugadd",
     .run = cmd_ft_sugadd,
     .arity = -4,
     .flags = kWrite | kDenyOom,
     .key_flags = "RW update",
     .summary = "Adds a suggestion to a dictionary, or changes its score or payload.",
     .syntax = "key string score:double [INCR] [PAYLOAD payload]"},
    {.name = "ft.sugdel",
     .run = cmd_ft_sugdel,
     .arity = 3,
     .flags = kWrite,
     .key_flags = "RW delete",
     .summary = "Removes a suggestion from a dictionary, and the key with the last one.",
     .syntax = "key string"},
    {.name = "ft.sugget",
     .run = cmd_ft_sugget,
     .arity = -3,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .complexity = "O(M*log(N)) where M is MAX and N is the number of suggestions",
     .summary = "Returns the best suggestions that begin with a prefix.",
     .syntax = "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max:integer]"},
    {.name = "ft.suglen",
     .run = cmd_ft_suglen,
     .arity = 2,
     .flags = kReadonly | kShares,
     .key_flags = "RO",
     .complexity = "O(1)",
     .summary = "Returns the number of suggestions in a dictionary.",
     .syntax = "key"},
};

}  // namespace

constinit const std::span<const CommandSpec> kSuggestionCommands =
    command_rows<kSuggestionRows, kSuggestionGroup>();

}  // namespace cobnut
