// KeyNode is a master whose keys are read. It remembers the selected database, and the commands
// that the server refuses, so that it sends none of them for long. Main thread.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "cli/check/node.h"

namespace cobnut::cli::check {

class KeyNode {
 public:
  explicit KeyNode(Node& node) : node_(node) {}

  Node& node() { return node_; }

  // Sends requests that all have the same command. If the database cannot be selected, or if the
  // command was refused before, each answer is that error.
  Result<std::vector<Answer>> ask_all(int db, std::span<const Words> requests);
  Result<Answer> ask(int db, const Words& request);
  Status select_first_database();  // The other parts of the check expect it.

  // The commands that the server refuses whatever the key is, with its error.
  const std::map<std::string, Answer>& refused() const { return refused_; }

 private:
  Result<Answer> select(int db);

  Node& node_;
  int db_ = 0;
  std::map<std::string, Answer> refused_;
};

}  // namespace cobnut::cli::check
