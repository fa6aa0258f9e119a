// For tests of lists and streams with compressed blocks.
#pragma once

#include <random>
#include <string>

#include "keyspace/compression/compressible.h"

namespace cobnut {

// During its scope, even inner blocks that are short or would grow are compressed.
struct AllBlocksCompressed {
  AllBlocksCompressed() { CompressibleCollection::set_compresses_all(true); }
  ~AllBlocksCompressed() { CompressibleCollection::set_compresses_all(false); }
  AllBlocksCompressed(const AllBlocksCompressed&) = delete;
  AllBlocksCompressed& operator=(const AllBlocksCompressed&) = delete;
};

// About 200 bytes, which resemble those of every other number.
inline std::string test_job(size_t number) {
  return R"({"retry":true,"queue":"default","class":"OrderMailer","args":[{"order":)" +
         std::to_string(number) + R"(,"priority":null,"executions":0,"locale":"en",)" +
         R"("timezone":"UTC"}],"adapter":"ActiveJob::QueueAdapters::SidekiqAdapter::JobWrapper"})";
}

// 200 bytes that cannot be compressed.
inline std::string test_noise(size_t number) {
  std::mt19937_64 random(number);
  std::string bytes(200, '\0');
  for (char& each : bytes) each = static_cast<char>(random());
  return bytes;
}

}  // namespace cobnut
