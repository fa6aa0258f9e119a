// Converts change records (command_api/changes/record.h) into the RESP commands that replicas get.
//
//   - A command is sent with the same arguments.
//   - A whole value is sent as RESTORE key ms payload REPLACE ABSTTL, in a format that every server
//     since Redis 7.0 reads. That format has no member TTLs, so one command follows for each expiry
//     time.
//   - No payload of a stream with an ambiguous entry suits every server (listpack/backlen.h). Such
//     a stream is restored without its entries. XADD then adds each, and XSETID sets the counters.
//   - A rename is sent as RENAME, RENAMENX or MOVE. The records that the AOF gets for it are
//     skipped.
//   - Several commands that must be atomic are wrapped in MULTI and EXEC.
//   - A change in another database gets a SELECT before it, inside the MULTI if there is one.
//   - A command that only Cobnut knows is "hidden" in an ECHO, whose argument is kHiddenMark
//     followed by the command in RESP. Cobnut runs the command, and other servers ignore it. They
//     would otherwise drop a whole transaction because of one unknown command.
//   - A command that gives a key its map's TTL gets PING cobnut-map-ttl before it, inside MULTI.
//     Other servers ignore any PING, even in a slot migration.
//   - Commands for field TTLs are hidden too. translator.h unwraps them for the replicas that
//     support them.
//   - XNACK, XCFGSET, XIDMPRECORD and the RESTORE of an extended stream are hidden under
//     kStreamMark. A fallback for other replicas comes first, under kFallbackMark. translator.h
//     unwraps one of the two.
//   - A renamed command is sent under its original name. If the new name is longer, one empty line
//     for each extra byte comes first, because translator.h needs that room.
//   - A score such as 0x10 is sent in decimal, because Valkey 9 reads no other notation.
//   - The copies that an AOF compaction writes are not sent.
//
// Memory: a value with member TTLs is rebuilt, and so is an extended or ambiguous stream. One such
// value at a time is in memory twice. All other long strings go to the sink without a copy.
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
  // The prefix of an ECHO argument that hides a Cobnut-only command.
  static constexpr Bytes kHiddenMark{"\0cobnut", 7};
  // The ECHO prefixes for a command on an extended stream and for its fallback. They have the same
  // length as kHiddenMark.
  static constexpr Bytes kStreamMark{"\0stream", 7}, kFallbackMark{"\0legacy", 7};

  static bool is_field_ttl_command(Bytes name);
  // Returns whether `argv` is the PING which announces that the next command sets a map's TTL.
  static bool announces_map_ttl(std::span<const Bytes> argv);

  // `side_data` lists the kinds of side data whose records must be hidden in an ECHO. It may be
  // null if the converter gets no such records.
  explicit Converter(ByteSink& to, Renames renames = {}, const SideDataList* side_data = nullptr)
      : to_(to), renames_(std::move(renames)), side_data_(side_data) {}

  // Converts all records of one frame of the change feed.
  // REQUIRES: the frame was not written by the AOF compactor.
  void convert(Bytes records);

  using Argv = std::initializer_list<Bytes>;
  // Appends a command that has no change record and works in any database, such as PUBLISH.
  void add(std::span<const Bytes> argv);
  void add(Argv argv) { add(std::span(argv.begin(), argv.size())); }
  // Appends a command of the replication protocol itself, such as PING or REPLCONF GETACK. It never
  // writes a SELECT.
  void add_of_link(Argv argv);

  // Forces a SELECT before the next command. Call it when a new replica starts reading here,
  // because it does not know which database is selected.
  void forget_database() { db_ = kNone; }
  // Returns the database that the stream has selected.
  int database() const { return db_ == kNone ? 0 : db_; }

  // Sends field TTLs and extended streams as plain commands, not hidden in ECHO. A slot migration
  // uses this, because its target must fail rather than silently lose them.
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
  void write_ambiguous_stream(const Record& record);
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
  // Size of the buffer that collects short strings for the sink. Longer strings bypass it.
  static constexpr size_t kBufferBytes = 64 << 10;
  const std::unique_ptr<char[]> buffer_ = std::make_unique_for_overwrite<char[]>(kBufferBytes);
  char* end_ = buffer_.get();
  Parsed parsed_[2];
  int db_ = kNone;  // the database that the stream has selected
  bool in_transaction_ = false;
  bool migrates_ = false;
};

}  // namespace cobnut::replication
