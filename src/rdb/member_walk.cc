#include "rdb/member_walk.h"

#include <algorithm>
#include <optional>
#include <string>

#include "rdb/member_range.h"
#include "types/member_table/member_table.h"
#include "types/zset/sorted_set.h"

namespace cobnut::rdb {
namespace {

class TableWalk final : public MemberWalk {
 public:
  explicit TableWalk(const MemberTable& table) : table_(table) {}

  size_t living(int64_t now_ms) const override { return table_.living(now_ms); }
  bool has_deadlines(int64_t now_ms) const override {
    return table_.elements_with_deadline() > table_.elements() - living(now_ms);
  }

  bool step(size_t count, const Visit& visit) override {
    cursor_ =
        table_.scan(cursor_, count, [&](const TableMember& each) { visit(member_view(each)); });
    return cursor_ != 0;
  }
  bool has_passed(const MemberView& member) const override { return !may_meet(member.name); }
  bool may_meet(Bytes name) const override { return table_.cursor_of(name) >= cursor_; }

 private:
  const MemberTable& table_;
  uint64_t cursor_ = 0;
};

class SortedSetWalk final : public MemberWalk {
 public:
  explicit SortedSetWalk(const SortedSet& set) : set_(set) {}

  size_t living(int64_t now_ms) const override {
    const size_t all = set_.elements();
    return set_.next_expiry_ms() >= now_ms ? all : all - set_.expired_between(0, all, now_ms);
  }
  // next_expiry_ms() alone does not tell, since it may be that of a member which is gone.
  bool has_deadlines(int64_t now_ms) const override {
    constexpr size_t kRanksAtOnce = 1024;
    if (set_.next_expiry_ms() == INT64_MAX) return false;
    for (size_t begin = 0; begin < set_.elements(); begin += kRanksAtOnce) {
      const size_t end = std::min(begin + kRanksAtOnce, set_.elements());
      if (set_.expired_between(begin, end, INT64_MAX) > set_.expired_between(begin, end, now_ms))
        return true;
    }
    return false;
  }

  bool step(size_t count, const Visit& visit) override {
    const size_t ahead = last_ ? set_.rank_of(last_->score, last_->name) : set_.elements();
    if (ahead == 0) return false;
    SortedSet::Location place = set_.at_rank(ahead - 1);
    visit(place.view());
    for (size_t visited = 1; visited < std::min(count, ahead); visited++) {
      place = set_.previous(place);
      visit(place.view());
    }
    last_ = Visited{place.score(), std::string(place.member())};
    return ahead > count;
  }
  bool has_passed(const MemberView& member) const override {
    if (!last_) return false;
    return member.score == last_->score ? member.name >= last_->name : member.score > last_->score;
  }
  bool may_meet(Bytes) const override { return true; }

 private:
  struct Visited {
    double score;
    std::string name;
  };

  const SortedSet& set_;
  std::optional<Visited> last_;
};

}  // namespace

std::unique_ptr<MemberWalk> MemberWalk::of(const Entry& entry) {
  ASSERT(has_member_ranges(entry));
  const Collection& collection = *entry.collection();
  if (entry.type() == Type::kZset)
    return std::make_unique<SortedSetWalk>(static_cast<const SortedSet&>(collection));
  return std::make_unique<TableWalk>(static_cast<const MemberTable&>(collection));
}

}  // namespace cobnut::rdb
