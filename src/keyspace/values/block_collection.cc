#include "keyspace/values/block_collection.h"

#include <memory>
#include <vector>

#include "keyspace/values/member_observer.h"

namespace cobnut {

// The heap knows one observer for each collection. This one stands for all, while there are any.
class BlockCollection::Observers final : public MemberObserver {
 public:
  std::vector<BlockObserver*> all;

 private:
  void before_insert(Bytes) override {}
  void before_erase(const MemberView&) override {}
  void on_discard() override {
    for (BlockObserver* each : all) each->on_discard();
  }
  void before_move() override {
    const std::vector<BlockObserver*> leaving = all;  // the last one deletes this object
    for (BlockObserver* each : leaving) each->before_move();
  }
};

BlockCollection::Observers& BlockCollection::observers() const {
  return static_cast<Observers&>(observer());
}

void BlockCollection::add_observer(BlockObserver& added) {
  if (!is_observed()) begin_observation(*new Observers);
  observers().all.push_back(&added);
}

void BlockCollection::remove_observer(BlockObserver& removed) {
  ASSERT(std::erase(observers().all, &removed) == 1);
  if (!observers().all.empty()) return;
  const std::unique_ptr<Observers> unused(&observers());
  end_observation();
}

[[gnu::noinline]] void BlockCollection::tell_observers(const char* block) const {
  for (BlockObserver* each : observers().all) each->before_change(block);
}

void BlockCollection::tell_of_write(Bytes bytes) const {
  for (BlockObserver* each : observers().all) each->before_write(bytes);
}

}  // namespace cobnut
