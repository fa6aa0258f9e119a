#include "search/aggregate/pipeline_args.h"

namespace cobnut::search::aggregation {

PipelineArgs::~PipelineArgs() {
  if (whole_ != nullptr && !ok()) whole_->fail(error().message);
}

void PipelineArgs::expect(Bytes keyword) {
  if (!accept(keyword)) fail("Missing required argument " + std::string(keyword));
}

void PipelineArgs::expect_end() {
  if (!empty()) fail("Unknown argument " + quoted_name(peek()));
}

std::string PipelineArgs::property() {
  const Bytes name = arg();
  return std::string(name.substr(name.starts_with('@') ? 1 : 0));
}

}  // namespace cobnut::search::aggregation
