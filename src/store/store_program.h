// The program behind one store: cobnut-store, which the server starts and restarts, or one that
// listens on a unix socket of its own. Maps with the same database and credentials share one
// cobnut-store, which ends with the last of them. Any thread.
//
// The socket of cobnut-store has no name, so no other process can reach it and a crash leaves no
// file behind. Each connection begins with the settings of its map, so no password is in the
// process list. It ends when its stdin closes. A thread copies its stderr into the log.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/map_definition.h"
#include "store/child_program.h"

namespace cobnut::store {

// How long to wait after so many failures in a row: from 0.1 s to 30 s.
int64_t back_off_ms(uint32_t failures);

class StoreProgram {
 public:
  StoreProgram(const StoreSource& source, Bytes map_name);

  Result<int> connect();  // a socket that does not block, which the caller closes
  void note_answer();     // the program works, so its next restart need not wait
  bool is_child() const { return source_.socket_path().empty(); }  // it is cobnut-store
  // The AUTH with which a connection begins; empty: none. cobnut-store reads the password itself.
  Result<std::string> login() const;
  std::vector<std::string> words_of_map() const;  // its name and its settings, as USE takes them
  // Ends cobnut-store and its logger, unless another map uses them. REQUIRES: no thread uses this
  // object any more.
  void release() { process_.reset(); }

 private:
  class Process;

  const StoreSource source_;
  const std::string shown_name_;
  std::shared_ptr<Process> process_;  // nullptr unless is_child()
};

}  // namespace cobnut::store
