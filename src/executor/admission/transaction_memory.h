// Keeps an EXEC or a script from getting the process killed. Neither evicts a key between two of
// its commands, and all its records stay in memory until it ends. Owner: the thread that runs it.
#pragma once

#include <cstddef>

#include "executor/admission/admission_request.h"

namespace cobnut {

class Transaction;

// Returns about how many bytes of records a long queue will write, and 0 for any other queue.
size_t expected_record_bytes(const Transaction& transaction);

// Reserves the memory for the values and the records of a long queue. False: EXEC must be refused.
bool reserve_for_queue(const AdmissionRequest& exec);

// Returns false if the process has no memory for this command of an EXEC or a script. That is the
// one exception to I36, and concerns only growth that the request's own size does not show.
bool transaction_may_continue(const AdmissionRequest& attempt);

}  // namespace cobnut
