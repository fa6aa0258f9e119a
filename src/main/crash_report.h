// Logs a report when a fatal signal ends the process. A failed ASSERT gets one through abort().
//
// The report has the version, the thread and its stack trace. It has no registers, memory or fault
// address, since they may hold user data. The handler calls no malloc() and takes none of the
// server's locks. Then the original signal ends the process, with a core dump if those are on.
#pragma once

namespace cobnut {

// Call it once, on the main thread. Under the address and thread sanitizers it does nothing, since
// they have their own reports.
void install_crash_report();

}  // namespace cobnut
