#include "script/script_replay.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/errors.h"
#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"
#include "command_api/changes/effects.h"
#include "executor/replay.h"
#include "resp/output.h"
#include "resp/parser.h"
#include "resp/request_encoder.h"
#include "script/script_running.h"

namespace cobnut {
namespace {

bool has_unordered_reply(Bytes command) {
  constexpr Bytes kCommands[] = {"hkeys", "hvals", "keys", "sdiff", "sinter", "smembers", "sunion"};
  return std::ranges::any_of(kCommands,
                             [command](Bytes name) { return equal_ignore_case(command, name); });
}

// Sorts an array of bulk strings, which has the form of a request. Other replies stay as they are.
std::string sorted_reply(const std::string& reply) {
  RequestParser parser;
  Arena arena;
  if (!reply.starts_with('*') ||
      parser.next(reply, {.bulk_bytes_max = UINT32_MAX}, arena) != RequestParser::Outcome::kRequest)
    return reply;
  std::vector<Bytes> elements(parser.argv().begin(), parser.argv().end());
  std::ranges::sort(elements);
  return encode_request(elements);  // an array of bulk strings, as it was
}

class ReplayHost final : public ScriptHost {
 public:
  explicit ReplayHost(Context& cx)
      : replay_(cx.server),
        effects_(cx.keys.effects()),
        databases_(cx.server.shards[0]->keyspace.databases()),
        db_(cx.client.db) {}

  Bytes call(std::span<const Bytes> request, int resp) override {
    Result<std::string> reply = run(replay_.with_original_name(request), resp);
    if (!reply.ok()) problem_ = "ERR " + reply.error();
    reply_ = reply.ok() ? std::move(*reply) : "-" + problem_ + "\r\n";
    return reply_;
  }
  int may_run(std::span<const Bytes>) override { return 1; }
  bool is_killed() override { return false; }  // it has come to its end on the master

  // Why a call could not run here. The script may have caught that error.
  const std::string& problem() const { return problem_; }

 private:
  Result<std::string> run(std::span<const Bytes> argv, int resp) {
    if (equal_ignore_case(argv[0], "select") && argv.size() == 2) {
      const std::optional<int64_t> db = parse_int(argv[1]);
      if (!db || *db < 0) return Error{"a script selects a database without a number"};
      RETURN_IF_ERROR(check_database(*db, databases_));
      db_ = static_cast<int>(*db);
      return std::string("+OK\r\n");
    }
    if (equal_ignore_case(argv[0], "publish") && argv.size() == 3) {
      replay_.publish(ChannelKind::kChannel, argv[1], argv[2], effects_);
      return std::string(":0\r\n");
    }
    Result<std::string> reply = replay_.run_for_script(argv, db_, effects_, resp);
    if (reply.ok() && has_unordered_reply(argv[0])) return sorted_reply(*reply);
    return reply;
  }

  Replay replay_;
  Effects* const effects_;
  const int databases_;
  int db_;
  std::string reply_, problem_;
};

// The script stays in the store, since the master may name it by its SHA-1 at any later time.
Result<std::shared_ptr<const Script>> script_to_replay(const CommandSpec& spec, Bytes arg) {
  const bool by_sha = spec.name == "evalsha";
  std::shared_ptr<const Script> known =
      script_store().find(by_sha ? to_lower(arg) : script_sha(arg));
  if (known != nullptr) return known;
  if (by_sha) return Error{std::string(err::kNoScript)};
  return load_script(arg, true);
}

// Returns the error that the script has replied, or nothing.
std::string error_of_run(InterpreterLease& interpreter, const Script& script,
                         std::span<const Bytes> keys, std::span<const Bytes> arguments,
                         ScriptHost& host) {
  Output output;
  output.open(nullptr);
  Reply reply(output, 2);
  interpreter->run(script, keys, arguments, host, reply);
  output.close();
  const Output::Segment* const first = output.segments();
  const Bytes text = first == nullptr ? Bytes() : Bytes(first->data, first->size);
  return text.starts_with('-') ? std::string(text.substr(1, text.find('\r') - 1)) : std::string();
}

void seed_math_random(InterpreterLease& interpreter, uint64_t seed, ScriptHost& host) {
  static const Script seeding = *make_script("math.randomseed(ARGV[1])");
  const std::string text = std::to_string(seed % INT32_MAX);
  const Bytes arguments[] = {text};
  error_of_run(interpreter, seeding, {}, arguments, host);
}

}  // namespace

void replay_script(Context& cx, Args args) {
  auto script = script_to_replay(cx.spec, args[1]);
  if (!script.ok()) return cx.reply.error(script.error());
  const std::span<const Bytes> argv = args.argv().subspan(3);
  const std::optional<uint64_t> keys = parse_uint(args[2]);
  if (!keys || *keys > argv.size()) return cx.reply.error(err::kNumkeysTooMany);
  ReplayHost host(cx);
  InterpreterLease interpreter;
  Effects* const effects = cx.keys.effects();
  if (effects != nullptr) effects->begin_transaction();
  seed_math_random(interpreter, 0, host);
  std::string error =
      error_of_run(interpreter, **script, argv.first(*keys), argv.subspan(*keys), host);
  seed_math_random(interpreter, fast_random(), host);  // clients' scripts use this interpreter too
  if (effects != nullptr) effects->end_transaction();
  if (!host.problem().empty()) error = host.problem();
  error.empty() ? cx.reply.ok() : cx.reply.error(error);
}

}  // namespace cobnut
