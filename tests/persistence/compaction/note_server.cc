// Cobnut with a fourth kind of side data, for side_data.py: notes, which NOTE.SET name text writes
// and NOTE.ALL lists. Nothing in src/ knows of them.
#include <map>
#include <string>
#include <vector>

#include "base/assert.h"
#include "command_api/table.h"
#include "commands/families.h"
#include "config/flags.h"
#include "main/run_server.h"
#include "server_state/server.h"
#include "server_state/user_sources.h"

namespace cobnut {
namespace {

class Notes final : public SideData {
 public:
  static constexpr Bytes kCommand = "NOTE";
  Notes() : SideData({.name = "notes", .command = kCommand, .belongs_to_replica_set = true}) {}

  // One note at a time, so that its callers need several slices.
  Next records(size_t, const std::string& from, std::string& to) const override {
    auto at = texts.lower_bound(from);
    if (at == texts.end()) return std::nullopt;
    const Bytes argv[] = {kCommand, at->first, at->second};
    append(to, argv);
    return ++at == texts.end() ? std::nullopt : Next(at->first);
  }
  Status apply(std::span<const Bytes> argv, Effects* effects) override {
    if (argv.size() != 3) return Error{"a note is malformed"};
    texts.erase(std::string(argv[1]));
    if (!argv[2].empty()) texts.emplace(argv[1], argv[2]);
    write(effects, argv);
    return Ok{};
  }
  void clear(Effects* effects) override {
    for (const auto& [name, text] : texts) {
      const Bytes argv[] = {kCommand, name, {}};
      write(effects, argv);
    }
    texts.clear();
  }
  bool empty() const override { return texts.empty(); }

  std::map<std::string, std::string> texts;
};

Notes& notes_of(const Server& server) {
  return static_cast<Notes&>(*server.side_data.of_command(Notes::kCommand));
}

void cmd_note_set(Context& cx, Args args) {
  const Bytes argv[] = {Notes::kCommand, args[1], args[2]};
  const Status applied = notes_of(cx.server).apply(argv, cx.keys.effects());
  ASSERT(applied.ok());
  cx.reply.ok();
}

void cmd_note_all(Context& cx, Args) {
  const Notes& notes = notes_of(cx.server);
  cx.reply.array(2 * notes.texts.size());
  for (const auto& [name, text] : notes.texts) {
    cx.reply.bulk(name);
    cx.reply.bulk(text);
  }
}

constexpr CommandSpec kNoteCommands[] = {
    {.name = "note.set", .run = cmd_note_set, .arity = 3, .flags = kWrite, .route = Route::kAll},
    {.name = "note.all", .run = cmd_note_all, .arity = 1, .route = Route::kAll}};

int run(std::span<const char* const> argv) {
  std::vector families(command_families().begin(), command_families().end());
  const std::span<const CommandSpec> notes(kNoteCommands);
  families.push_back({&notes});
  const CommandTable commands(families);
  Result<CommandLine> line = parse_command_line(argv);
  ASSERT(line.ok());
  Result<acl::UserList> users = configured_users(commands, line->options, line->users);
  ASSERT(users.ok());
  return run_server(*line, commands, std::move(*users),
                    [](Server& server) { server.side_data.add(std::make_unique<Notes>()); });
}

}  // namespace
}  // namespace cobnut

int main(int argc, char** argv) { return cobnut::run({argv + 1, static_cast<size_t>(argc - 1)}); }
