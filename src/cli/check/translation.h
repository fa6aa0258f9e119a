// Translation turns the options of a Redis into a configuration file for a trial of Cobnut. Pure.
//
// The file has no secret. It takes neither the source's role nor its addresses and files, so a
// server that starts with it cannot disturb the source. Those options stand in it as comments.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "cli/check/report.h"
#include "config/option_table.h"

namespace cobnut::cli::check {

class Translation {
 public:
  explicit Translation(Section& section) : section_(section) {}

  // Takes an option as CONFIG GET shows it. A value that Cobnut refuses is an obstacle.
  void take(const std::string& name, const std::string& value);
  void report() const;  // Adds notes on options without effect, and on differences.

  // Returns the options that the file sets, and whose values differ from those of `other`.
  std::vector<std::string> differing_from(const Translation& other) const;
  std::vector<std::string> lines(int64_t trial_port) const;

 private:
  void report_differences() const;
  void add_lines(std::vector<std::string>& lines, bool are_for_switch) const;

  Section& section_;
  Options options_;
  std::set<const Option*> taken_;
  std::set<std::string> unknown_;
};

}  // namespace cobnut::cli::check
