// Values of every type, in every encoding, with sizes at the boundaries: for tests that carry them
// from one server to another.
#pragma once

#include <string>
#include <vector>

namespace cobnut::test {

using Strings = std::vector<std::string>;

// A value by the commands that make it, for the key "k".
struct Sample {
  std::string name;
  std::vector<Strings> commands;
};

void add_strings(std::vector<Sample>& samples);
void add_lists(std::vector<Sample>& samples);
void add_sets(std::vector<Sample>& samples);
void add_zsets(std::vector<Sample>& samples);
void add_hashes(std::vector<Sample>& samples);
void add_streams(std::vector<Sample>& samples);

}  // namespace cobnut::test
