// Source is what the check looks at: the servers that a URL leads to, or a dump file. Main thread.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "cli/check/node.h"
#include "cli/check/report.h"
#include "config/flags.h"

namespace cobnut::cli::check {

struct Source {
  std::string dump_path;                    // If it is set, there are no nodes.
  std::vector<std::string> dump_libraries;  // check_keys() finds the code of the functions.
  std::deque<Node> masters;                 // Together they have each key once. All are connected.
  std::deque<Node> replicas;                // Only their statistics are read.
  bool is_cluster = false;
  std::string sentinel_name;  // the master's name, if the URL is that of a Sentinel

  bool is_file() const { return !dump_path.empty(); }
};

// Finds the nodes and connects to them. It writes the section "Servers".
Status connect_source(const CommandLine& line, Source& source, Report& report);

}  // namespace cobnut::cli::check
