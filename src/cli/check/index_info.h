// Turns a reply of FT.INFO back into the arguments of FT.CREATE. It knows the RESP2 replies of
// RediSearch 2, Redis 8, valkey-search and Cobnut. The reply is untrusted. Any thread, no state.
#pragma once

#include <string>
#include <vector>

#include "cli/check/report.h"
#include "cli/link.h"

namespace cobnut::cli::check {

struct SourceField {
  std::string identifier, name;
  Words type_and_options = {};
};

// An index as the source describes it. Cobnut may refuse any part of it.
struct SourceIndex {
  std::string name;
  std::vector<Words> options = {};  // such as {"PREFIX", "1", "doc:"}
  std::vector<SourceField> fields = {};
  int64_t documents = 0;
  bool is_of_valkey = false;
  std::vector<Finding> findings = {};  // what the arguments could not keep

  // `text` continues the sentence "The index 'NAME' ".
  void add(Kind kind, const std::string& text);
};

SourceIndex read_index_info(const std::string& name, const Answer& info);

std::string shown_name(Bytes name);  // Returns it in quotes, and shortens it.

}  // namespace cobnut::cli::check
