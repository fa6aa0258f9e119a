#include "store/writer/writer_context.h"

#include <algorithm>

namespace cobnut::store {

void MapsInForce::clear() {
  by_number_ = {};
  sorted_.clear();
}

void MapsInForce::add(MapWriter& map) {
  std::erase(sorted_, by_number_[map.number]);
  by_number_[map.number] = &map;
  sorted_.insert(std::ranges::upper_bound(sorted_, map.number, {}, &MapWriter::number), &map);
}

}  // namespace cobnut::store
