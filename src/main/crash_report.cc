#include "main/crash_report.h"

#include <cxxabi.h>
#include <sys/prctl.h>
#include <ucontext.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <exception>
#include <typeinfo>

#include "base/fiber.h"
#include "base/fixed_text.h"
#include "base/log.h"
#include "base/own_program.h"
#include "base/signal_stack.h"
#include "base/thread.h"
#include "base/version.h"
#include "main/stack_trace.h"

namespace cobnut {
namespace {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool kSanitizerReports = true;
#else
constexpr bool kSanitizerReports = false;
#endif

#if defined(__aarch64__)
constexpr Bytes kArchitecture = "arm64";
uintptr_t program_counter(const ucontext_t& context) { return context.uc_mcontext.pc; }
#else
constexpr Bytes kArchitecture = "x86-64";
uintptr_t program_counter(const ucontext_t& context) { return context.uc_mcontext.gregs[REG_RIP]; }
#endif

struct FatalSignal {
  int number;
  const char* name;
};
constexpr FatalSignal kFatalSignals[] = {
    {SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"},   {SIGILL, "SIGILL"}, {SIGFPE, "SIGFPE"},
    {SIGABRT, "SIGABRT"}, {SIGTRAP, "SIGTRAP"}, {SIGSYS, "SIGSYS"}};
constexpr int kReportSecondsMax = 5;  // the log may be a pipe that nobody reads
constexpr uintptr_t kNullPageBytes = 4096;

using ReportLine = FixedText<256>;

ReportLine g_version_line;
std::atomic<int> g_first_signal{0};
std::atomic<pid_t> g_reporting_thread{0};

[[noreturn]] void end_by(int number) {
  for (const FatalSignal& fatal : kFatalSignals) signal(fatal.number, SIG_DFL);
  raise(number);
  abort();  // Process 1 of a container ignores its own signals. abort() then causes a fault.
}

// Sends the signal again when the report has had its time.
void start_deadline(int number) {
  sigevent event{};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = number;
  const itimerspec deadline{.it_value = {.tv_sec = kReportSecondsMax}};
  timer_t timer;
  if (timer_create(CLOCK_MONOTONIC, &event, &timer) == 0)
    timer_settime(timer, 0, &deadline, nullptr);
}

ReportLine signal_line(const siginfo_t& info) {
  ReportLine line;
  line << "crashed by signal: " << decimal(info.si_signo) << " ("
       << std::ranges::find(kFatalSignals, info.si_signo, &FatalSignal::number)->name << ")";
  if (info.si_code <= 0)
    return info.si_pid == getpid() ? line : line << ", sent by process " << decimal(info.si_pid);
  line << ", si_code " << decimal(info.si_code);
  const bool is_null = info.si_signo == SIGSEGV && info.si_code == SEGV_MAPERR &&
                       reinterpret_cast<uintptr_t>(info.si_addr) < kNullPageBytes;
  return is_null ? line << ", a null pointer" : line;
}

ReportLine thread_line() {
  char name[16] = {};
  prctl(PR_GET_NAME, name);
  ReportLine line;
  line << "thread '" << name << "' (" << decimal(thread_id()) << ") of process "
       << decimal(getpid());
  return Fiber::is_current() ? line << ", in " << Fiber::work() : line;
}

[[noreturn]] void end_report() {
  log::crash("=== COBNUT BUG REPORT END ===");
  end_by(g_first_signal.load());
}

// A fatal signal has arrived while a report is being written.
[[noreturn]] void on_later_signal(const siginfo_t& info) {
  if (info.si_code == SI_TIMER) end_by(g_first_signal.load());
  // Another thread that crashes waits here until the process ends.
  while (g_reporting_thread.load() != thread_id()) pause();
  g_reporting_thread.store(0);
  log::crash("the rest of the stack cannot be read");
  end_report();
}

void on_fatal_signal(int number, siginfo_t* info, void* context) {
  if (int none = 0; !g_first_signal.compare_exchange_strong(none, number)) on_later_signal(*info);
  if (!log::reports_crashes()) end_by(number);
  g_reporting_thread.store(thread_id());
  start_deadline(number);
  log::crash("=== COBNUT BUG REPORT START ===");
  log::crash(g_version_line.view());
  log::crash(signal_line(*info).view());
  log::crash(thread_line().view());
  log_stack_trace(program_counter(*static_cast<const ucontext_t*>(context)));
  end_report();
}

// The default handler writes plain text to stderr, with a what() that may quote user data.
[[noreturn]] void on_terminate() {
  if (const std::type_info* type = abi::__cxa_current_exception_type())
    log::crash((ReportLine() << "uncaught exception of type " << type->name()).view());
  abort();
}

}  // namespace

void install_crash_report() {
  if (kSanitizerReports) return;
  g_version_line << "Cobnut " << kCobnutVersion << ", build id " << build_id() << ", "
                 << kArchitecture;
  prepare_stack_traces();
  static const SignalStack main_thread_stack;
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
  for (const FatalSignal& fatal : kFatalSignals) sigaction(fatal.number, &action, nullptr);
  std::set_terminate(on_terminate);
}

}  // namespace cobnut
