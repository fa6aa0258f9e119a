// Draws requests from the whole command table. Their arguments follow the syntax in each row, so a
// new command needs nothing here. Keys are often named like an option of their command, and about
// every fourth request is damaged afterwards.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <span>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/sha1.h"
#include "base/text.h"
#include "command_api/syntax.h"
#include "main/testing/guarded_table.h"

namespace cobnut::testing {

using Words = std::vector<std::string>;

// Turns bytes into decisions. They come from a seed or from a fuzzer. Past their end all are 0.
class Choices {
 public:
  explicit Choices(std::span<const uint8_t> bytes) : bytes_(bytes) {}

  bool is_used_up() const { return at_ == bytes_.size(); }
  size_t below(size_t count) {
    size_t value = next();
    if (count > 64) value = value << 8 | next();
    return value % count;
  }
  bool one_in(size_t count) { return below(count) == count - 1; }
  template <typename Range>
  const auto& any_of(const Range& range) {
    return range[below(std::size(range))];
  }

 private:
  size_t next() { return is_used_up() ? 0 : bytes_[at_++]; }

  std::span<const uint8_t> bytes_;
  size_t at_ = 0;
};

// The words of a line. A bar separates them, so they may have blanks.
inline Words words_in(Bytes line) {
  Words words;
  for (size_t at = 0; at <= line.size(); at += words.back().size() + 1)
    words.emplace_back(line.substr(at, line.find('|', at) - at));
  return words;
}

// The keys that exist before a sequence that names them, and the commands that each is meant for.
struct StartKey {
  Bytes group, name, line;
};
inline constexpr StartKey kStartKeys[] = {
    {"string", "s", "SET|s|10"},
    {"string", "private", "SET|private|secret"},
    {"string", "readable", "SET|readable|1"},
    {"string", "expired", "SET|expired|1|PX|1"},
    {"list", "l", "RPUSH|l|3|1|2"},
    {"generic", "l", "PEXPIRE|l|900000"},
    {"set", "e", "SADD|e|a|b|1"},
    {"sorted-set", "z", "ZADD|z|1|a|2|b"},
    {"geo", "z", ""},
    {"hash", "h", "HSET|h|a|1|b|x"},
    {"stream", "x", "XADD|x|1|a|1"},
    {"stream", "x", "XGROUP|CREATE|x|a|0"},
    {"json", "j", R"(JSON.SET|j|$|{"a":[1,2],"b":"x"})"},
};
inline constexpr Bytes kScripts[] = {
    "return redis.pcall(unpack(ARGV))", "return redis.call('INCR', KEYS[1])",
    "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])",
    "redis.call('DEL', KEYS[1]) redis.call('SELECT', 1) return redis.call('RPUSH', 'l', 1)"};
inline constexpr Bytes kLibrary =
    "#!lua name=a\nredis.register_function('a', function(keys, args) "
    "return redis.pcall(unpack(args)) end)";

class RequestGenerator {
 public:
  RequestGenerator() {
    for (const CommandSpec& spec : GuardedTable::get().rows()) {
      Result<std::vector<ArgumentDoc>> syntax = parse_syntax(spec.syntax);
      ASSERT(syntax.ok());
      Row row{&spec, std::move(*syntax), words_in(spec.name)};
      add_options(row.syntax, row.options);
      rows_.push_back(std::move(row));
    }
    for (const Row& row : rows_) {
      if (row.spec->group == "transactions") transactions_.push_back(&row);
      if (row.spec->group == "connection" || row.spec->group == "pubsub")
        connection_.push_back(&row);
      if (row.spec->keys.first != 0) keyed_.push_back(&row);
      if (row.spec->keys.movable() || (row.spec->flags & kMovableKeys)) movable_.push_back(&row);
    }
  }

  // Most sequences fit into one batch, and a few need three.
  std::vector<Words> sequence(Choices& choices) const {
    std::vector<Words> requests;
    const size_t count = 2 + choices.below(choices.one_in(32) ? 80 : 16);
    while (requests.size() < count && !choices.is_used_up()) {
      const bool is_transaction = choices.one_in(16);
      if (is_transaction) requests.push_back({"multi"});
      for (size_t left = is_transaction ? choices.below(4) : 1; left > 0; left--)
        requests.push_back(request(choices));
      if (is_transaction) requests.push_back({"exec"});
    }
    return requests;
  }

 private:
  struct Row {
    const CommandSpec* spec;
    std::vector<ArgumentDoc> syntax;
    Words name;
    Words options = {"nx"};  // the tokens of its syntax, in lower case
  };
  // One request while it is drawn.
  struct Draft {
    const Row& row;
    Choices& choices;
    size_t repeats;  // Each repeated argument comes this often, so that numkeys fits.
    Words words;
  };

  // A row's syntax does not tell which arguments make these succeed.
  static constexpr Bytes kKnownLines[] = {"auth|app|pw",
                                          "auth|pw",
                                          "auth|default|pw",
                                          "hello|3",
                                          "hello|2",
                                          "hello|3|auth|app|pw",
                                          "select|1",
                                          "client|reply|off",
                                          "client|reply|on",
                                          "client|reply|skip",
                                          "client|tracking|on",
                                          "client|tracking|on|optin",
                                          "client|tracking|on|bcast",
                                          "client|caching|yes",
                                          "client|kill|user|app|skipme|no",
                                          "psubscribe|*",
                                          "subscribe|a",
                                          "publish|a|1",
                                          "monitor",
                                          "acl|setuser|app|-@write",
                                          "acl|setuser|app|allkeys",
                                          "acl|setuser|default|-@read",
                                          "config|set|maxmemory|0",
                                          "config|set|maxmemory|512mb",
                                          "config|set|import-mode|yes",
                                          "config|set|notify-keyspace-events|KEAmn",
                                          "config|set|hash-max-listpack-entries|0"};
  // Each of these takes as long as many whole sequences, so they are drawn less often.
  static constexpr Bytes kCostly[] = {"acl|cat", "command", "config|get", "function",    "info",
                                      "latency", "lolwut",  "memory",     "script|flush"};

  static void add_options(const std::vector<ArgumentDoc>& syntax, Words& options) {
    for (const ArgumentDoc& argument : syntax) {
      if (argument.token) options.push_back(to_lower(*argument.token));
      add_options(argument.arguments, options);
    }
  }

  const Row& any_row(Choices& choices) const {
    const size_t kind = choices.below(16);
    if (kind < 6) return *choices.any_of(keyed_);
    if (kind < 8) return *choices.any_of(movable_);
    if (kind < 10) return *choices.any_of(transactions_);
    if (kind < 12) return *choices.any_of(connection_);
    const Row& row = choices.any_of(rows_);
    return is_named(*row.spec, kCostly) && !choices.one_in(32) ? *choices.any_of(keyed_) : row;
  }

  Words request(Choices& choices) const {
    if (choices.one_in(32)) return script_call(choices);
    return plain_request(choices);
  }

  Words script_call(Choices& choices) const {
    const size_t way = choices.below(3);
    Words words = way == 0   ? Words{"eval", std::string(kScripts[0]), "0"}
                  : way == 1 ? Words{"evalsha", hex_digits(sha1(kScripts[0])), "1", "s"}
                             : Words{"fcall", "a", "0"};
    std::ranges::move(plain_request(choices), std::back_inserter(words));
    return words;
  }

  Words plain_request(Choices& choices) const {
    Draft draft{any_row(choices), choices, 1 + choices.below(3), {}};
    if (choices.one_in(12)) {
      draft.words = words_in(choices.any_of(kKnownLines));
    } else {
      draft.words = draft.row.name;
      for (const ArgumentDoc& argument : draft.row.syntax) add_argument(draft, argument);
    }
    if (choices.one_in(4)) damage(draft);
    remove_chance(draft.words);
    return std::move(draft.words);
  }

  // SPOP would remove random members, so it takes all. A short pause would end at any moment.
  static void remove_chance(Words& words) {
    if (words[0] == "spop" && words.size() == 2) words.emplace_back();
    const bool is_pause = words.size() > 2 && words[0] == "client" && words[1] == "pause";
    if ((words[0] == "spop" && words.size() == 3) || is_pause) words[2] = "100000000";
  }

  static void damage(Draft& draft) {
    Words& words = draft.words;
    const auto place = [&] {
      return words.begin() + 1 + static_cast<ptrdiff_t>(draft.choices.below(words.size()));
    };
    switch (draft.choices.below(8)) {
      case 0:
        words.erase(place(), words.end());
        break;
      case 1:
        if (words.size() > 1) words.pop_back();
        break;
      case 2:
        words.push_back(any_text(draft));
        break;
      case 3: {
        const std::string& option = draft.choices.any_of(draft.row.options);
        words.insert(place(), option);
        break;
      }
      case 4:
        if (const auto at = place(); at != words.end()) *at = any_text(draft);
        break;
      case 5:
        if (draft.choices.one_in(2)) words[0] = "unknown";
        break;
      default:  // options come twice, and in another order
        for (const ArgumentDoc& argument : draft.row.syntax) {
          if (argument.optional) add_argument(draft, argument);
        }
    }
  }

  static void add_argument(Draft& draft, const ArgumentDoc& argument) {
    if (argument.optional && !draft.choices.one_in(argument.multiple ? 2 : 3)) return;
    for (size_t i = 0; i < (argument.multiple ? draft.repeats : 1); i++) {
      if (argument.token && (i == 0 || argument.multiple_token))
        draft.words.emplace_back(*argument.token);
      if (argument.type == "oneof") {
        add_argument(draft, draft.choices.any_of(argument.arguments));
      } else if (argument.type == "block") {
        for (const ArgumentDoc& part : argument.arguments) add_argument(draft, part);
      } else if (argument.type != "pure-token") {
        draft.words.push_back(value_of(draft, argument));
      }
    }
  }

  static std::string value_of(Draft& draft, const ArgumentDoc& argument) {
    static constexpr Bytes kNumbers[] = {"1", "0", "2", "1", "0", "-1", "3", "100"};
    static constexpr Bytes kIds[] = {"0", "*", ">", "$", "1-0", "-", "+"};
    static constexpr Bytes kPaths[] = {"$", "$.a", ".b", "$..*"};
    static constexpr Bytes kPatterns[] = {"*", "s", "#", "*->a", "l*"};
    Choices& choices = draft.choices;
    const Bytes name = argument.name, type = argument.type;
    if (type == "key") return any_key(draft);
    if (type == "integer" && name.starts_with("num")) return std::to_string(draft.repeats);
    if (type == "unix-time") return choices.one_in(4) ? "1" : "9000000000000";
    if (type == "pattern") return std::string(choices.any_of(kPatterns));
    if (type != "string") return std::string(choices.any_of(kNumbers));
    if (name == "script") return std::string(choices.any_of(kScripts));
    if (name == "sha1") return hex_digits(sha1(choices.any_of(kScripts)));
    if (name == "function-code") return std::string(kLibrary);
    if (name == "path") return std::string(choices.any_of(kPaths));
    if (draft.row.spec->group == "stream" && (name == "id" || name == "start" || name == "end"))
      return std::string(choices.any_of(kIds));
    return any_text(draft);
  }

  static std::string any_key(Draft& draft) {
    static constexpr Bytes kOtherKeys[] = {"absent", "private", "readable", "expired", "{s}a", ""};
    const size_t kind = draft.choices.below(8);
    if (kind == 7) return draft.choices.any_of(draft.row.options);
    if (kind == 6) return std::string(draft.choices.any_of(kOtherKeys));
    if (kind == 5) return std::string(draft.choices.any_of(kStartKeys).name);
    const Bytes group = draft.row.spec->group;
    const StartKey* const fitting = std::ranges::find(kStartKeys, group, &StartKey::group);
    return std::string(fitting != std::end(kStartKeys) ? fitting->name : group);
  }

  static std::string any_text(Draft& draft) {
    static constexpr Bytes kTexts[] = {"a", "1", "b", "a", "0", "-1", "[a", "9223372036854775807"};
    // Values of these sizes leave a listpack, are lent to a reply, and get a block of their own.
    static constexpr size_t kLongBytes[] = {100, 100, 20'000, 140'000};
    if (draft.choices.one_in(8)) return any_key(draft);
    if (draft.choices.one_in(256)) return std::string(draft.choices.any_of(kLongBytes), 'v');
    return std::string(draft.choices.any_of(kTexts));
  }

  std::vector<Row> rows_;
  std::vector<const Row*> transactions_, connection_, keyed_, movable_;
};

}  // namespace cobnut::testing
