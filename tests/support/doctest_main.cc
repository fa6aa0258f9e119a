// The one main() of every unit-test program. COBNUT_TEST_LEFT_OUT may name a file with test cases
// that are not to run, one on each line.
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <string>

int main(int count, char** argv) {
  doctest::Context context(count, argv);
  if (const char* const path = getenv("COBNUT_TEST_LEFT_OUT")) {
    std::ifstream file(path);
    for (std::string name; std::getline(file, name);) {
      if (!name.empty() && name[0] != '#') context.addFilter("test-case-exclude", name.c_str());
    }
  }
  return context.run();
}
