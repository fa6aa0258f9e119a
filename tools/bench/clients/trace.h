// Reads a trace in the form that rows/eviction/trace.py writes: an array of Request.
#pragma once

#include <err.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <vector>

struct Request {
  uint32_t key;  // keys are numbered from 0, in the order of their first requests
  uint32_t value_bytes;
};

struct Trace {
  std::vector<Request> requests;
  uint32_t keys = 0;
};

// Ends the program if the file is no trace.
inline Trace read_trace(const char* path) {
  Trace trace;
  std::ifstream file(path, std::ios::binary);
  for (Request request; file.read(reinterpret_cast<char*>(&request), sizeof request);) {
    if (request.key > trace.keys) errx(1, "the keys of %s are not numbered in order", path);
    trace.keys = std::max(trace.keys, request.key + 1);
    trace.requests.push_back(request);
  }
  if (trace.requests.empty() || file.gcount() != 0) errx(1, "cannot read a trace from %s", path);
  return trace;
}
