#include "base/inline_array.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>

namespace cobnut {
namespace {

TEST_CASE("inline array: it has what was assigned, as it grows and shrinks") {
  InlineArray<size_t, 4> array(3);
  CHECK(std::ranges::count(array, size_t{0}) == 3);
  for (const size_t size : {4U, 5U, 100U, 1U, 0U}) {
    array.assign(size, size);
    CHECK(array.size() == size);
    CHECK(static_cast<size_t>(std::ranges::count(array, size)) == size);
  }
}

TEST_CASE("inline array: it destroys its elements, inline or not") {
  const auto shared = std::make_shared<int>();
  for (const size_t size : {2U, 9U}) {
    InlineArray<std::shared_ptr<int>, 4> array(size);
    array[size - 1] = shared;
    CHECK(shared.use_count() == 2);
  }
  CHECK(shared.use_count() == 1);
}

}  // namespace
}  // namespace cobnut
