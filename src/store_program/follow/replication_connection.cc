#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/replication_connection.h"

#include <algorithm>

#include "base/format.h"
#include "base/random.h"

namespace cobnut::store_program {
namespace {

// Most receives in one read(). After them, commits and the client get their turn.
constexpr int kReceivesMax = 32;
constexpr size_t kBacklogBytesMin = 4096;  // a receive that brings less has emptied the socket
constexpr int kWideFrameBytesMin = 4 << 20;
constexpr int64_t kRepeatedWalBytesMax = 256 << 20;

}  // namespace

ReplicationConnection::ReplicationConnection(const Settings& settings)
    : PostgresConnection(settings), name_("cobnut_" + random_hex(16)) {}

// The timeouts end the slot of a program that is frozen, or was killed while the slot was made.
// The stream has the database's encoding, because any value that UTF-8 lacks would end it.
MaybeFailure ReplicationConnection::begin_session(int64_t silence_ms, int64_t deadline_ms) {
  MaybeFailure failure = connect(name_);
  // This fails behind a pooler that has made an ordinary session, which must not get the settings.
  if (!failure) failure = run("IDENTIFY_SYSTEM", deadline_ms);
  if (failure) return Failure{failure->cause, "cannot connect for replication: " + failure->text};
  const int64_t left_ms = std::max<int64_t>(deadline_ms - monotonic_clock_ms(), 1);
  return run(
      formatted(
          "SET wal_sender_timeout = {}; SET lock_timeout = {}; SET DateStyle = ISO; SET "
          "bytea_output = hex; SELECT set_config('client_encoding', getdatabaseencoding(), false)",
          silence_ms, left_ms),
      deadline_ms);
}

MaybeFailure ReplicationConnection::create_slot(int64_t deadline_ms) {
  return run("CREATE_REPLICATION_SLOT " + name_ + " TEMPORARY LOGICAL pgoutput NOEXPORT_SNAPSHOT",
             deadline_ms);
}

// The copy decodes the WAL again from restart_lsn. If that would stall the stream, none is made,
// and start() fails.
MaybeFailure ReplicationConnection::copy_slot(const ReplicationConnection& other,
                                              int64_t deadline_ms) {
  received_ = other.received_;
  confirmed_ = other.confirmed_;
  frames_ = other.frames_;
  return run(
      formatted(
          "SELECT pg_copy_logical_replication_slot(slot_name, '{}', true) FROM "
          "pg_replication_slots WHERE slot_name = '{}' AND pg_current_wal_lsn() - restart_lsn < {}",
          name_, other.name_, kRepeatedWalBytesMax),
      deadline_ms);
}

const char* ReplicationConnection::encoding() const {
  const char* name = PQparameterStatus(get(), "server_encoding");
  return name == nullptr || Bytes(name) == "UTF8" || Bytes(name) == "SQL_ASCII" ? nullptr : name;
}

// Without `streaming`, a large transaction spills to disk, and its commit stalls the stream.
MaybeFailure ReplicationConnection::start(int64_t deadline_ms) {
  heard_at_ms_ = monotonic_clock_ms();
  const std::string position =
      formatted("{:X}/{:X}", received_ >> 32, static_cast<uint32_t>(received_));
  return run("START_REPLICATION SLOT " + name_ + " LOGICAL " + position +
                 " (proto_version '2', publication_names 'cobnut', messages 'true', "
                 "streaming 'on')",
             deadline_ms);
}

MaybeFailure ReplicationConnection::run(const std::string& command, int64_t deadline_ms) {
  if (!PQsendQuery(get(), command.c_str())) return broken();
  for (;;) {
    if (auto failure = await_reply(deadline_ms)) return failure;
    const Reply result(PQgetResult(get()), PQclear);
    if (!result || PQresultStatus(result.get()) == PGRES_COPY_BOTH) return {};
    if (PQresultStatus(result.get()) == PGRES_FATAL_ERROR) return note_error(result.get());
  }
}

MaybeFailure ReplicationConnection::read(PgoutputReader& reader) {
  has_more_ = true;
  for (int receives = 0; has_more_ && receives < kReceivesMax; receives++) {
    if (!PQconsumeInput(get())) return broken();
    size_t bytes = 0;
    char* frame = nullptr;
    while (const int size = PQgetCopyData(get(), &frame, 1)) {
      if (size < 0) return cause_of_end();
      MaybeFailure failure = read_frame(Bytes(frame, size), reader);
      if (size >= kWideFrameBytesMin) widened_at_ms_ = monotonic_clock_ms();
      PQfreemem(frame);
      if (failure) return failure;
      bytes += size;
      frames_++;
    }
    if (bytes > 0) heard_at_ms_ = monotonic_clock_ms();
    has_more_ = bytes >= kBacklogBytesMin;
  }
  return {};
}

MaybeFailure ReplicationConnection::read_frame(Bytes frame, PgoutputReader& reader) {
  WireReader in(frame);
  const char kind = in.letter();
  received_ = std::max(received_, in.number(8));
  if (kind == 'k') {  // a keepalive, which may ask for a reply
    in.skip(8);       // the time
    return in.number(1) != 0 ? send_status() : MaybeFailure();
  }
  if (kind != 'w') return unavailable("the database has sent an unknown replication message");
  in.skip(16);  // the end of the WAL, and the time
  const Status status = reader.read(in.rest());
  return status ? MaybeFailure() : unavailable(status.error());
}

MaybeFailure ReplicationConnection::confirm() {
  confirmed_ = received_;
  return send_status();
}

// It has the positions that are written, flushed and applied. The time and a flag stay zero.
MaybeFailure ReplicationConnection::send_status() {
  char status[1 + 3 * 8 + 8 + 1] = {'r'};
  for (int i = 0; i < 3 * 8; i++) status[1 + i] = static_cast<char>(confirmed_ >> (56 - i % 8 * 8));
  if (PQputCopyData(get(), status, sizeof(status)) != 1 || PQflush(get()) < 0) return broken();
  return {};
}

Failure ReplicationConnection::cause_of_end() {
  const Reply result(PQisBusy(get()) ? nullptr : PQgetResult(get()), PQclear);
  const bool has_error = result && PQresultStatus(result.get()) == PGRES_FATAL_ERROR;
  return unavailable("the database has ended the stream" +
                     (has_error ? ": " + note_error(result.get()).text : ""));
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
