#include "replication/master/converter.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <iterator>

#include "base/assert.h"
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/changes/record_content.h"
#include "command_api/table.h"
#include "rdb/ambiguous_stream.h"
#include "rdb/crc64.h"
#include "rdb/format.h"
#include "rdb/member_deadlines.h"
#include "rdb/stream_codec.h"
#include "resp/request_encoder.h"

namespace cobnut::replication {
namespace {

// Records of side data have no row, since no client may send them.
bool is_unknown_to_redis(Bytes command, const SideDataList* side_data) {
  if (side_data != nullptr && side_data->of_command(command) != nullptr) return true;
  const CommandSpec* const row = command_table().find_by_either_name(command);
  return row != nullptr && (row->flags & kNotInRedis) != 0;
}

// Whether it does the same in every database: FLUSHALL, SWAPDB, FUNCTION.
bool ignores_database(const Record& record) {
  return record.kind == Record::Kind::kCommand && record.key_index == 0 &&
         !equal_ignore_case(record.argv[0], "flushdb");
}

// The arguments of a command that are scores, or bounds of scores.
struct ScoreArgs {
  size_t first = 0, end = 0, step = 1;
  bool has(size_t arg) const { return arg >= first && arg < end && (arg - first) % step == 0; }
};

ScoreArgs score_args(std::span<const Bytes> argv) {
  if (equal_ignore_case(argv[0], "zincrby")) return {2, 3};
  if (equal_ignore_case(argv[0], "zremrangebyscore")) return {2, 4};
  if (!equal_ignore_case(argv[0], "zadd")) return {};
  size_t first = 2;
  while (first < argv.size() && !parse_double(argv[first])) first++;  // options
  return {first, argv.size(), 2};
}

// Another spelling of a score that only strtod() reads. Empty: every server reads it as it is.
std::string respelled(Bytes score) {
  const Bytes bracket = score.substr(0, score.starts_with('(') ? 1 : 0);
  score.remove_prefix(bracket.size());
  double value = 0;
  const char* const end = score.data() + score.size();
  const std::from_chars_result read = std::from_chars(score.data(), end, value);
  if (read.ec == std::errc() && read.ptr == end) return {};
  return std::string(bracket) + format_double(std::strtod(std::string(score).c_str(), nullptr));
}

// The commands of streams write these names in upper case.
bool is_of_extended_stream(Bytes command) {
  return command == "XIDMPRECORD" || command == "XNACK" || command == "XCFGSET";
}

// The record is XNACK key group FAIL RETRYCOUNT count FORCE IDS number id ...
std::vector<Bytes> fallback_of_xnack(std::span<const Bytes> argv) {
  constexpr size_t kCountAt = 5, kIdsAt = 9;
  ASSERT_OP(argv.size(), >, kIdsAt);
  std::vector<Bytes> claim = {"XCLAIM", argv[1], argv[2], "", "0"};
  claim.insert(claim.end(), argv.begin() + kIdsAt, argv.end());
  claim.insert(claim.end(), {"TIME", "0", "RETRYCOUNT", argv[kCountAt], "FORCE", "JUSTID"});
  return claim;
}

// A payload is the value, its version, and the sum of both.
std::string footer_of(Bytes body) {
  const uint16_t version =
      rdb::is_extended_stream(body) ? rdb::kVersionExtendedStreams : rdb::kVersionWritten;
  std::string footer(reinterpret_cast<const char*>(&version), sizeof version);
  const uint64_t sum = rdb::crc64(rdb::crc64(0, body), footer);
  return footer.append(reinterpret_cast<const char*>(&sum), sizeof sum);
}

std::string absolute_ttl_of(const Record& record) {
  return record.expiry_ms < 0 ? "0" : to_text(std::max<int64_t>(record.expiry_ms, 1));
}

struct ExpirySyntax {
  Bytes command, list;
};

ExpirySyntax expiry_syntax(Bytes body) {
  switch (static_cast<rdb::ValueType>(body[0])) {
    case rdb::ValueType::kHashMetadata:
      return {"HPEXPIREAT", "FIELDS"};
    case rdb::ValueType::kSetDeadlines:
      return {"SPEXPIREAT", "MEMBERS"};
    default:
      return {"ZPEXPIREAT", "MEMBERS"};
  }
}

}  // namespace

bool Converter::is_field_ttl_command(Bytes name) {
  return equal_ignore_case(name, "hpexpireat") || equal_ignore_case(name, "hpersist");
}

bool Converter::announces_map_ttl(std::span<const Bytes> argv) {
  return argv.size() == 2 && argv[1] == rdb::kMapTtlAux && equal_ignore_case(argv[0], "ping");
}

// -- records

// The next record that says something to replicas. False: there is none.
bool Converter::read(Bytes* records, Parsed* parsed) {
  while (!records->empty()) {
    ASSERT(read_record(records, &parsed->argv, &parsed->record));
    const Record::Kind kind = parsed->record.kind;
    if (parsed->record.is_log_only) continue;
    if (kind == Record::Kind::kCommand || kind == Record::Kind::kValue ||
        kind == Record::Kind::kRename)
      return true;
  }
  return false;
}

void Converter::convert(Bytes records) {
  Parsed* now = &parsed_[0];
  Parsed* next = &parsed_[1];
  for (bool has = read(&records, now); has; std::swap(now, next)) {
    has = read(&records, next);
    convert(now->record, has && (next->record.flags & Record::kJoined) != 0);
  }
  flush();
}

// `more`: the next record takes effect together with this one.
void Converter::convert(const Record& record, bool more) {
  const bool is_value = record.kind == Record::Kind::kValue;
  const bool has_deadlines = is_value && rdb::has_deadlines(record.value);
  const bool is_ambiguous = is_value && rdb::is_ambiguous_stream(record.value);
  if ((more || has_deadlines || is_ambiguous || record.has_map_ttl) && !in_transaction_) {
    command({"MULTI"});
    in_transaction_ = true;
  }
  if (!ignores_database(record) || db_ == kNone) select(record.db);
  if (record.has_map_ttl) command({"PING", rdb::kMapTtlAux});
  if (has_deadlines) {
    write_timed_value(record);
  } else if (is_ambiguous) {
    write_ambiguous_stream(record);
  } else if (is_value && rdb::is_extended_stream(record.value)) {
    write_extended_stream(record);
  } else if (record.kind == Record::Kind::kRename) {
    write_rename(record);
  } else {
    is_value ? write_value(record, record.value) : write_command(record.argv);
  }
  if (in_transaction_ && !more) {
    command({"EXEC"});
    in_transaction_ = false;
  }
}

void Converter::write_command(std::span<const Bytes> argv) {
  if (is_of_extended_stream(argv[0])) return write_stream_command(argv);
  const bool is_field_ttl = is_field_ttl_command(argv[0]);
  if (!is_field_ttl && !is_unknown_to_redis(argv[0], side_data_)) {
    const bool is_of_zset = argv[0].starts_with('z') || argv[0].starts_with('Z');
    return is_of_zset ? write_with_scores(argv) : command(argv);
  }
  if (is_field_ttl && migrates_) return command(argv);
  hide(kHiddenMark, argv);
}

void Converter::hide(Bytes mark, std::span<const Bytes> argv) {
  if (mark != kHiddenMark || is_field_ttl_command(argv[0])) leave_room(argv[0]);
  command({"ECHO", std::string(mark) + encode_request(argv)});
}

void Converter::write_stream_command(std::span<const Bytes> argv) {
  if (migrates_) return command(argv);
  if (argv[0] == "XNACK") hide(kFallbackMark, fallback_of_xnack(argv));
  hide(kStreamMark, argv);
}

void Converter::write_extended_stream(const Record& record) {
  if (migrates_) return write_value(record, record.value);
  const auto restore = [&](Bytes mark, std::string body) {
    const std::string ttl = absolute_ttl_of(record);
    body += footer_of(body);
    const Bytes argv[] = {"RESTORE", record.key, ttl, body, "REPLACE", "ABSTTL"};
    hide(mark, argv);
  };
  restore(kFallbackMark, rdb::stream_fallback(record.value));
  if (record.has_map_ttl) command({"PING", rdb::kMapTtlAux});
  restore(kStreamMark, std::string(record.value));
}

void Converter::write_ambiguous_stream(const Record& record) {
  const auto restore = [&](Bytes body) {
    Record part = record;
    part.value = body;
    rdb::is_extended_stream(body) ? write_extended_stream(part) : write_value(part, body);
  };
  const auto run = [this](std::span<const Bytes> argv) { command(argv); };
  if (!rdb::rebuild_stream(record.key, record.value, restore, run)) restore(record.value);
}

void Converter::write_with_scores(std::span<const Bytes> argv) {
  const ScoreArgs scores = score_args(argv);
  begin_command(argv[0], argv.size());
  for (size_t i = 1; i < argv.size(); i++) {
    const std::string other = scores.has(i) ? respelled(argv[i]) : std::string();
    bulk(other.empty() ? argv[i] : other);
  }
}

void Converter::write_rename(const Record& record) {
  const RenameContent rename = *rename_in(record);
  const std::string db = to_text(rename.to_db);
  const bool is_move = rename.command == RenameContent::Command::kMove;
  command({rename.command_name(), rename.from, is_move ? db : rename.to});
}

void Converter::write_value(const Record& record, Bytes body) {
  begin_command("RESTORE", 6);
  bulk(record.key);
  bulk(absolute_ttl_of(record));
  count('$', body.size() + rdb::kFooterBytes);
  raw(body);
  raw(footer_of(body));
  raw("\r\n");
  bulk("REPLACE");
  bulk("ABSTTL");
}

void Converter::write_timed_value(const Record& record) {
  const rdb::WithoutDeadlines value = rdb::without_deadlines(record.value);
  write_value(record, value.body);
  const ExpirySyntax names = expiry_syntax(record.value);
  for (const auto& [deadline_ms, members] : value.by_deadline) {
    const std::string time = to_text(deadline_ms), count = std::to_string(members.size());
    std::vector<Bytes> argv = {names.command, record.key, time, names.list, count};
    argv.insert(argv.end(), members.begin(), members.end());
    write_command(argv);
  }
}

// -- other commands

void Converter::add(std::span<const Bytes> argv) {
  if (db_ == kNone) select(0);
  command(argv);
  flush();
}

void Converter::add_of_link(Argv argv) {
  command(argv);
  flush();
}

// -- bytes

void Converter::select(int db) {
  if (db == db_) return;
  db_ = db;
  command({"SELECT", to_text(db)});
}

void Converter::command(std::span<const Bytes> argv) {
  begin_command(argv[0], argv.size());
  for (const Bytes each : argv.subspan(1)) bulk(each);
}

void Converter::begin_command(Bytes name, size_t argc) {
  leave_room(name);
  count('*', argc);
  bulk(name);
}

void Converter::leave_room(Bytes name) {
  if (!renames_.is_empty()) raw(std::string(renames_.growth_of(name), '\n'));
}

// "$12\r\n" or "*3\r\n"
void Converter::count(char what, size_t number) {
  if (room() < 1 + kIntTextMax + 2) flush();
  *end_++ = what;
  if (number < 10) {
    *end_++ = static_cast<char>('0' + number);
  } else {
    end_ += format_uint(number, end_);
  }
  *end_++ = '\r';
  *end_++ = '\n';
}

void Converter::bulk(Bytes text) {
  count('$', text.size());
  raw(text);
  raw("\r\n");
}

void Converter::raw(Bytes bytes) {
  if (room() < bytes.size()) flush();
  if (room() < bytes.size()) return to_.append(bytes);
  memcpy(end_, bytes.data(), bytes.size());
  end_ += bytes.size();
}

void Converter::flush() {
  if (end_ == buffer_.get()) return;
  to_.append({buffer_.get(), static_cast<size_t>(end_ - buffer_.get())});
  end_ = buffer_.get();
}

}  // namespace cobnut::replication
