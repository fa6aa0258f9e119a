#include "clients/shared_text.h"

#include "memory/discarded.h"
#include "memory/large.h"
#include "memory/loan.h"

namespace cobnut {

SharedText::SharedText(Bytes text) {
  if (text.size() >= Loan::kLeastBytes)
    block_ = large_allocator(AllocatorKind::kPooled).allocate_to_fill(text.size());
  if (block_ != nullptr) {
    bytes_ = Bytes(block_, text.copy(block_, text.size()));
  } else {
    bytes_ = copy_.assign(text);
  }
}

SharedText::~SharedText() {
  if (block_ == nullptr) return;
  if (!leave_to_borrowers(block_, bytes_.size(), large_allocator(AllocatorKind::kPooled)))
    discarded_blocks().add(block_, bytes_.size());
}

void SharedText::append_to(Output& output) const {
  block_ != nullptr ? output.append(bytes_, Loan(block_, bytes_.size())) : output.append(bytes_);
}

}  // namespace cobnut
