// Compares a proof with what the script does in a real interpreter. All scripts share that
// interpreter, so each meets whatever the earlier ones have left in it.
#pragma once

#include <algorithm>
#include <memory>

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
  };

  // Runs the script with several numbers of keys and arguments.
  Usage run(Bytes text) {
    static constexpr Bytes kKeyNames[] = {"k1", "k2", "k3"}, kArguments[] = {"a1", "a2", "a3"};
    // The first and the last run have as many keys, so that the next script gets the same table.
    constexpr std::pair<size_t, size_t> kCounts[] = {{3, 3}, {0, 2}, {1, 1}, {3, 0}};
    Result<Script> script = make_script(text);
    ASSERT(script.ok());
    usage_ = {};
    for (const auto& [keys, arguments] : kCounts) {
      keys_ = std::span(kKeyNames).first(keys);
      Output output;
      output.open(nullptr);
      Reply reply(output, 2);
      interpreter_.run(*script, keys_, std::span(kArguments).first(arguments), *this, reply);
      output.close();
    }
    interpreter_.forget_script(script->id);
    return usage_;
  }

 private:
  Bytes call(std::span<const Bytes> argv, int) override {
    const CommandSpec* const spec = commands_.resolve(argv);
    if (!routable(spec, argv)) return "-ERR no such command\r\n";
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
