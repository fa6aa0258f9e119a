#include "executor/admission/transaction_memory.h"

#include <algorithm>

#include "clients/transaction.h"
#include "command_api/changes/effects.h"
#include "executor/eviction/request_shards.h"
#include "keyspace/maps/map_table.h"
#include "memory/reservation.h"

namespace cobnut {
namespace {

// A transaction may take so many bytes between two measurements of the process.
constexpr size_t kUnmeasuredBytesMax = 2 << 20;
// The AOF copies a transaction so often to leave out the records of maps without persistence.
constexpr size_t kCopiesBesideUnlogged = 2;

const Effects* effects_of_attempt(const AdmissionRequest& attempt) {
  return attempt.keys != nullptr ? attempt.keys->effects() : nullptr;
}

// An argument is copied into its value, and into a record if the AOF or a replica needs one.
size_t copies_of_arguments(const Effects* effects) {
  return effects != nullptr && effects->wants_records() ? 2 : 1;
}

// A process without spare memory closes the clients that have large buffers. So a long EXEC stops
// earlier, and its client learns which commands have run.
size_t room_for_reply(const Transaction& transaction) {
  constexpr size_t kErrorBytes = 100;
  const size_t buffers = transaction.bytes() + transaction.queued().size() * kErrorBytes;
  const bool is_long = buffers > MemoryReservation::kUncheckedBytes;
  return is_long ? MemoryReservation::kSmallBytes + kUnmeasuredBytesMax : 0;
}

// The records and the changes are copied whenever their buffers double.
[[gnu::cold]] bool process_has_room(const AdmissionRequest& attempt,
                                    const Transaction* transaction) {
  const Effects* const effects = effects_of_attempt(attempt);
  size_t bytes = copies_of_arguments(effects) * arg_bytes(attempt.request.args);
  if (transaction != nullptr) bytes += room_for_reply(*transaction);
  if (effects != nullptr) {
    const size_t expected = transaction != nullptr ? expected_record_bytes(*transaction) : 0;
    const size_t copies = effects->has_unlogged()                ? kCopiesBesideUnlogged
                          : effects->records().size() > expected ? 1
                                                                 : 0;
    bytes += copies * effects->records().size();
    bytes += effects->mark().changes * sizeof(Effects::Change);
  }
  // The reservation is the quicker test, and the stricter one.
  constexpr size_t kLargeBytes = MemoryReservation::kSmallBytes;
  return MemoryReservation(kLargeBytes).take(std::max(bytes, kLargeBytes)) ||
         memory_overdraft(bytes) == 0;
}

}  // namespace

size_t expected_record_bytes(const Transaction& transaction) {
  constexpr size_t kFramingBytes = 32;
  if (!(transaction.flags() & kDenyOom) || transaction.bytes() <= kUnmeasuredBytesMax) return 0;
  return transaction.bytes() + transaction.queued().size() * kFramingBytes;
}

bool reserve_for_queue(const AdmissionRequest& exec) {
  const size_t bytes = expected_record_bytes(*exec.request.session->transaction);
  if (bytes == 0 || exec.client.replays) return true;
  const Effects* const effects = effects_of_attempt(exec);
  const size_t copies = copies_of_arguments(effects);
  const bool may_be_filtered =
      copies > 1 && !effects->shards().empty() && effects->maps().sets().unlogged != 0;
  return reserve_for_turn((copies + (may_be_filtered ? kCopiesBesideUnlogged : 0)) * bytes);
}

bool transaction_may_continue(const AdmissionRequest& attempt) {
  if (!(attempt.flags() & (kWrite | kDenyOom)) || attempt.client.replays) return true;
  const Session* const session = attempt.request.session;
  const Transaction* const transaction = session != nullptr ? session->transaction.get() : nullptr;
  TransactionAdmission* admission = transaction != nullptr ? transaction->admission : nullptr;
  if (attempt.script != nullptr) admission = attempt.script->admission;
  if (admission == nullptr) return true;

  // A command that grows by much more than its arguments has reserved that by itself.
  if (attempt.flags() & kDenyOom) {
    admission->grown_bytes += MemoryReservation::kUncheckedBytes + arg_bytes(attempt.request.args) +
                              take_sum_of_turn_memory();
  }
  size_t taken = admission->grown_bytes;
  if (const Effects* const effects = effects_of_attempt(attempt))
    taken += effects->records().size() + effects->mark().changes * sizeof(Effects::Change);
  if (taken <= admission->measured_at_bytes + kUnmeasuredBytesMax) return true;
  release_turn_memory(taken - admission->measured_at_bytes);  // That part is resident by now.
  if (!process_has_room(attempt, transaction)) return false;
  admission->measured_at_bytes = taken;
  return true;
}

}  // namespace cobnut
