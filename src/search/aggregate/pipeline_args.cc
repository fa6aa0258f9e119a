#include "search/aggregate/pipeline_args.h"

namespace cobnut::search::aggregation {

Words::~Words() {
  if (whole_ != nullptr && !ok()) whole_->fail(error().message);
}

void Words::expect(Bytes keyword) {
  if (!accept(keyword)) fail("Missing required argument " + std::string(keyword));
}

void Words::expect_end() {
  if (!empty()) fail("Unknown argument " + quoted_name(peek()));
}

std::string Words::property() {
  const Bytes name = word();
  return std::string(name.substr(name.starts_with('@') ? 1 : 0));
}

}  // namespace cobnut::search::aggregation
