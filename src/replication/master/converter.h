// Turns the records of changes (command_api/changes/record.h) into the commands that replicas get,
// in RESP.
//
//   words                      the same words
//   a value                    RESTORE key ms payload REPLACE ABSTTL, as every server since Redis
//                              7.0 reads it. Members lose their deadlines there, so a command for
//                              each deadline follows.
//   a rename                   RENAME, RENAMENX or MOVE, and none of the records that the log gets
//                              instead
//   what takes effect at once  between MULTI and EXEC, unless it is one command
//   another database           SELECT before it, inside MULTI
//   what only Cobnut knows     ECHO, whose word is kHiddenMark and the command in RESP. Cobnut runs
//                              that, and other servers ignore it. They would drop a whole
//                              transaction for one command that they do not know.
//   the TTL of a map           PING cobnut-map-ttl before the command that gives it, inside MULTI.
//                              Earlier versions fail at a hidden command that they do not know,
//                              but pass over any PING, also in a slot migration.
//   field TTLs                 hidden in the same way. translator.h takes them out for the replicas
//                              that know them.
//   extended streams           XNACK, XCFGSET, XIDMPRECORD and RESTORE of such a stream are hidden
//                              under kStreamMark. What other replicas run in their place comes
//                              before them, under kFallbackMark. translator.h unwraps one of them.
//   a renamed command          its original name, after as many empty lines as the new name is
//                              longer. translator.h needs that room.
//   scores like 0x10           in decimal, since Valkey 9 reads no other spelling
//   copies of the log's compactions nothing
//
// Memory: values with deadlines and extended streams are built anew, so one of them is in memory a
// second time. All other long texts go to the sink as they are.
//
// Owner: one thread at a time. It reads no clock and no option.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "command_api/changes/record.h"
#include "replication/master/byte_sink.h"
#include "replication/master/renames.h"
#include "server_state/side_data.h"

namespace cobnut::replication {

class Converter {
 public:
  // What the word of a hidden command begins with.
  static constexpr Bytes kHiddenMark{"\0cobnut", 7};
  // Cobnut before 0.4.0 ignores these two. All marks have the same length.
  static constexpr Bytes kStreamMark{"\0stream", 7}, kFallbackMark{"\0legacy", 7};

  static bool is_field_ttl_command(Bytes name);
  // Whether the request says that the next one gives the TTL of a map.
  static bool announces_map_ttl(std::span<const Bytes> argv);

  // `side_data`: the kinds whose records it hides; nullptr: it gets no such records.
  explicit Converter(ByteSink& to, Renames renames = {}, const SideDataList* side_data = nullptr)
      : to_(to), renames_(std::move(renames)), side_data_(side_data) {}
  Converter(const Converter&) = delete;
  Converter& operator=(const Converter&) = delete;

  // The records of a whole frame. REQUIRES: the compactor has not written it.
  void convert(Bytes records);

  using Argv = std::initializer_list<Bytes>;
  // A command that no record has, and that means the same in every database: PUBLISH.
  void add(std::span<const Bytes> argv);
  void add(Argv argv) { add(std::span(argv.begin(), argv.size())); }
  // The same for one that comes from the link and not from a client: PING, REPLCONF GETACK.
  void add_of_link(Argv argv);

  // Somebody begins to read here, who does not know what was selected before. So the next command
  // gets a SELECT.
  void forget_database() { db_ = kNone; }
  int database() const { return db_ == kNone ? 0 : db_; }  // as readers have selected it

  // For the target of a slot migration, which must fail rather than lose field TTLs or a part of a
  // stream. So their commands are not hidden.
  void set_migrates(bool migrates) { migrates_ = migrates; }

 private:
  static constexpr int kNone = -1;
  struct Parsed {
    Record record;
    std::vector<Bytes> argv;
  };

  static bool read(Bytes* records, Parsed* parsed);
  void convert(const Record& record, bool more);
  void write_command(std::span<const Bytes> argv);
  void write_with_scores(std::span<const Bytes> argv);
  void write_rename(const Record& record);
  void write_value(const Record& record, Bytes body);
  void write_extended_stream(const Record& record);
  void write_stream_command(std::span<const Bytes> argv);
  void hide(Bytes mark, std::span<const Bytes> argv);
  void write_timed_value(const Record& record);
  void select(int db);
  void command(std::span<const Bytes> argv);
  void command(Argv argv) { command(std::span(argv.begin(), argv.size())); }
  void begin_command(Bytes name, size_t argc);
  void leave_room(Bytes name);
  void count(char what, size_t number);
  void bulk(Bytes text);
  void raw(Bytes bytes);
  size_t room() const { return static_cast<size_t>(buffer_.get() + kBufferBytes - end_); }
  void flush();

  ByteSink& to_;
  const Renames renames_;
  const SideDataList* const side_data_;
  // Short words wait here for the sink. Longer ones are not copied.
  static constexpr size_t kBufferBytes = 64 << 10;
  const std::unique_ptr<char[]> buffer_ = std::make_unique_for_overwrite<char[]>(kBufferBytes);
  char* end_ = buffer_.get();
  Parsed parsed_[2];
  int db_ = kNone;  // the selected database
  bool in_transaction_ = false;
  bool migrates_ = false;
};

}  // namespace cobnut::replication
