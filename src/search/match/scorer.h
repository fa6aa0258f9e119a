// The functions that rank matches, as SCORER names them.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace cobnut::search {

enum class Scorer : uint8_t {
  kNone,  // every score is 0, at no cost
  kBm25Std,
  kBm25StdNorm,
  kBm25StdTanh,
  kBm25,
  kTfIdf,
  kTfIdfDocNorm,
  kDisMax,
  kDocScore,
};

std::optional<Scorer> find_scorer(Bytes name);  // in any case

}  // namespace cobnut::search
