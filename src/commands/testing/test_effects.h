// For tests of records: a reader that keeps what it is given.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "command_api/changes/change_listeners.h"
#include "command_api/changes/effects.h"
#include "command_api/changes/record.h"
#include "command_api/changes/record_content.h"
#include "commands/testing/test_server.h"

namespace cobnut::testing {

class KeptEffects final : public ChangeListener {
 public:
  struct Batch {
    int64_t now_ms;
    std::string records;
    std::vector<std::pair<int, std::string>> keys;  // that changed, with their databases
    std::vector<std::pair<int, std::string>> moved_in;
  };

  explicit KeptEffects(TestServer& server) : readers_(server.server.change_listeners) {
    readers_.add(*this);
  }
  ~KeptEffects() override { readers_.remove(*this); }
  KeptEffects(const KeptEffects&) = delete;
  KeptEffects& operator=(const KeptEffects&) = delete;

  bool wants_records() const override { return true; }
  void on_changes(const Effects& effects) override {
    Batch batch{effects.now_ms(), std::string(effects.records()), {}, {}};
    for (const Effects::Change& change : effects.changes()) {
      if (!change.is_whole()) batch.keys.emplace_back(change.db, change.key.bytes);
    }
    for (const auto& [db, key] : effects.moved_in()) batch.moved_in.emplace_back(db, key.bytes);
    batches_.push_back(std::move(batch));
  }
  std::vector<Batch> take() { return std::exchange(batches_, {}); }

 private:
  ChangeListeners& readers_;
  std::vector<Batch> batches_;
};

template <typename Visit>  // (const Record&)
void for_each_record(Bytes records, const Visit& visit) {
  std::vector<Bytes> argv;
  Record record;
  while (!records.empty()) {
    ASSERT(read_record(&records, &argv, &record));
    visit(record);
  }
}

// The request of a record of Kind::kWords or Kind::kRename.
inline std::vector<std::string> args_in(const Record& record) {
  const std::optional<RenameContent> rename = rename_in(record);
  if (!rename) return {record.argv.begin(), record.argv.end()};
  return {std::string(rename->command_name()), std::string(rename->from),
          rename->to_db == record.db ? std::string(rename->to) : std::to_string(rename->to_db)};
}

// "SET k v; + VALUE b". Before the arguments stand "new" if the record makes the key, "gone" if
// there is none after it, "+" if it belongs to the one before it, "log" if replicas do not get it.
inline std::string as_text(Bytes records) {
  std::string text;
  for_each_record(records, [&](const Record& record) {
    if (!text.empty()) text += "; ";
    if (record.flags & Record::kJoined) text += "+ ";
    if (record.is_log_only) text += "log ";
    if (record.flags & Record::kMade) text += "new ";
    if (record.flags & Record::kGone) text += "gone ";
    if (record.db != 0) text += "db" + std::to_string(record.db) + " ";
    if (record.kind == Record::Kind::kValue) text += "VALUE " + std::string(record.key) + " ";
    for (const std::string& arg : args_in(record)) text += arg + " ";
    text.pop_back();
  });
  return text;
}

}  // namespace cobnut::testing
