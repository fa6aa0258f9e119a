// Reads the files in tests/data/bus_samples, which Redis and Valkey servers have written.
#pragma once

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>

namespace cobnut::cluster {

// Returns the contents of the samples with this file extension, by file name without it.
inline std::map<std::string, std::string> bus_samples(const std::string& extension) {
  std::map<std::string, std::string> samples;
  for (const auto& entry :
       std::filesystem::directory_iterator(COBNUT_SOURCES "/tests/data/bus_samples")) {
    if (entry.path().extension() != extension) continue;
    std::ifstream file(entry.path(), std::ios::binary);
    samples[entry.path().stem()].assign(std::istreambuf_iterator<char>(file), {});
  }
  return samples;
}

}  // namespace cobnut::cluster
