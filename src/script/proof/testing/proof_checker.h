// Compares a proof with what the script does in a real interpreter. All scripts share that
// interpreter, so each meets whatever the earlier ones have left in it.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "command_api/key_access.h"
#include "command_api/table.h"
#include "script/interpreter.h"
#include "script/libraries.h"
#include "script/proof/key_proof.h"

namespace cobnut::testing {

class ProofChecker final : private ScriptHost {
 public:
  explicit ProofChecker(const CommandTable& commands) : commands_(commands) {}

  // REQUIRES: the text compiles.
  KeyProof prove(Bytes text) {
    lua_settop(compiler_.get(), 0);
    const int status = compile_text(compiler_.get(), text, "script");
    ASSERT_EQ(status, 0);
    return prove_keys(compiler_.get(), commands_);
  }

  struct Usage {
    bool declared = false;    // a command named an element of KEYS
    bool undeclared = false;  // a command named another key, or may need more than its keys
    bool time = false;        // a command was TIME

    bool refutes(const KeyProof& proof) const {
      return proof.is_proven() && (undeclared || (time && !proof.calls_time));
    }
  };

  // Runs the script with several KEYS and ARGV. Returns the usage of the runs that meet the
  // conditions.
  Usage run(Bytes text, std::span<const ProofCondition> conditions = {}) {
    static constexpr Bytes kKeyNames[] = {"k1", "k2", "k3"};
    // The first and the last run have as many keys and arguments, so that the next script gets the
    // same tables.
    static const std::pair<size_t, std::vector<Bytes>> kRuns[] = {{3, {"get", "keys", "del"}},
                                                                  {3, {"a1", "a2", "a3"}},
                                                                  {0, {"a1", "a2"}},
                                                                  {1, {"a1"}},
                                                                  {3, {}},
                                                                  {2, {"keys", "get"}},
                                                                  {2, {"Del", "time"}},
                                                                  {2, {"TIME", "object"}},
                                                                  {2, {"object", "spublish"}},
                                                                  {3, {"spublish", "select"}},
                                                                  {3, {"INCR", "get", "keys"}}};
    Result<Script> script = make_script(text);
    ASSERT(script.ok());
    usage_ = {};
    for (const auto& [keys, arguments] : kRuns) {
      const Usage before = usage_;
      keys_ = std::span(kKeyNames).first(keys);
      Output output;
      output.open(nullptr);
      Reply reply(output, 2);
      interpreter_.run(*script, keys_, arguments, *this, reply);
      output.close();
      if (!holds(conditions, arguments)) usage_ = before;
    }
    interpreter_.forget_script(script->id);
    return usage_;
  }

  bool holds(std::span<const ProofCondition> conditions, std::span<const Bytes> arguments) const {
    return std::ranges::all_of(conditions, [&](const ProofCondition& condition) {
      return condition.holds(arguments, commands_);
    });
  }

 private:
  Bytes call(std::span<const Bytes> argv, int) override {
    const CommandSpec* const spec = commands_.resolve(argv);
    if (!routable(spec, argv)) return "-ERR no such command\r\n";
    usage_.time |= spec->name == "time";
    if (spec->route > Route::kKeys || (spec->flags & (kUsesOtherKeys | kSearches | kSelects))) {
      usage_.undeclared = true;
      return "+OK\r\n";
    }
    const KeyRange range = key_range(*spec, argv);
    for (size_t i = 0; i < range.count; i++) record(argv[range.arg_index(i)]);
    for_each_access(*spec, Args(argv), 0, [this](const KeyAccess& key) { record(key.name()); });
    return "$5\r\nreply\r\n";
  }
  int may_run(std::span<const Bytes>) override { return 1; }
  bool is_killed() override { return true; }  // ends endless loops

  void record(Bytes key) {
    (std::ranges::find(keys_, key) != keys_.end() ? usage_.declared : usage_.undeclared) = true;
  }

  const CommandTable& commands_;
  std::unique_ptr<lua_State, decltype(&lua_close)> compiler_{luaL_newstate(), lua_close};
  Interpreter interpreter_;
  std::span<const Bytes> keys_;
  Usage usage_;
};

}  // namespace cobnut::testing
