#include "rdb/sliced_members.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/hash.h"
#include "keyspace/values/collection.h"
#include "rdb/key_records.h"
#include "rdb/member_range.h"
#include "types/member_table/member_table.h"
#include "types/zset/sorted_set.h"

namespace cobnut::rdb {

// Visits the members of a large hash, set or sorted set in steps, between which it may change. A
// member that stays unchanged throughout is visited exactly once.
//
// A table is walked in the order of its hashes. A sorted set is walked from its highest member
// down, which is the order that loads fastest.
class MemberWalk {
 public:
  virtual ~MemberWalk() = default;

  // These two are about the members that have not expired at `now_ms`.
  virtual size_t living(int64_t now_ms) const = 0;
  virtual bool has_deadlines(int64_t now_ms) const = 0;

  // Visits about `count` members. False: the walk has ended, and may not be used any more.
  using Visit = std::function<void(const MemberView&)>;
  virtual bool step(size_t count, const Visit& visit) = 0;
  virtual bool has_passed(const MemberView& member) const = 0;
  virtual bool may_meet(Bytes name) const = 0;  // in a later step, with whatever value or score
};

namespace {

// Bytes of a value in memory that are serialized between two looks at the clock.
constexpr size_t kStepBytes = 4 << 10;
constexpr size_t kNamesForgottenAtOnce = 1024;
constexpr size_t kNameNodeBytes = 80;  // a node of the tree, with its hash and string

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

// The collection outlives the walk; the entry need not.
std::unique_ptr<MemberWalk> walk_of(const Entry& entry) {
  ASSERT(has_member_ranges(entry));
  const Collection& collection = *entry.collection();
  if (entry.type() == Type::kZset)
    return std::make_unique<SortedSetWalk>(static_cast<const SortedSet&>(collection));
  return std::make_unique<TableWalk>(static_cast<const MemberTable&>(collection));
}

}  // namespace

SlicedMembers::SlicedMembers(Bytes key, const Entry& entry, const Keyspace& home, int64_t now_ms,
                             const FileForm& form, Charge charge)
    : file_form_(form),
      now_ms_(now_ms),
      charge_(std::move(charge)),
      walk_(walk_of(entry)),
      members_(walk_->living(now_ms)) {
  if (members_ == 0) return;
  collection_ = entry.collection();
  collection_->begin_observation(*this);
  step_members_ = std::max<size_t>(kStepBytes * collection_->elements() / collection_->bytes(), 1);

  const int64_t earliest_ms =
      walk_->has_deadlines(now_ms) ? std::max(collection_->next_expiry_ms(), now_ms) : INT64_MAX;
  head_.emplace(form).begin_key(key, entry, use_of(home, entry));
  member_form_ = MemberForm::begin(head_->out_, entry.type(), members_, earliest_ms);
  add_charge(head_->size());
}

SlicedMembers::~SlicedMembers() { ASSERT(collection_ == nullptr && charged_bytes_ == 0); }

void SlicedMembers::take_slice(int64_t budget_us, KeyRecords* slice) {
  ASSERT_EQ(slice->size(), size_t{0});
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  if (head_) {
    *slice = *std::exchange(head_, std::nullopt);
    drop_charge(slice->size());
  } else if (collection_ == nullptr && !put_aside_.empty()) {
    *slice = std::move(put_aside_.front());
    put_aside_.pop_front();
    drop_charge(slice->size());
  }
  while (collection_ != nullptr) {
    step(*slice);
    if (monotonic_clock_us() >= deadline_us || slice->size() >= KeyRecords::kBytesMax) break;
  }
  if (collection_ == nullptr) forget_names();
  slice->is_cut_ = collection_ != nullptr || !put_aside_.empty() || !new_names_.empty();
  slice->keys_ = !slice->is_cut_ && members_ > 0 ? 1 : 0;
}

void SlicedMembers::abandon() {
  if (collection_ != nullptr) leave_collection();
  drop_charge(charged_bytes_);
}

// ---- what the collection tells

void SlicedMembers::before_insert(Bytes name) {
  if (!walk_->may_meet(name) || is_new(name)) return;
  new_names_.emplace(keyed_hash(name), name);
  add_charge(kNameNodeBytes + name.size());
}

void SlicedMembers::before_erase(const MemberView& member) {
  if (walk_->has_passed(member) || !is_wanted(member)) return;
  put_aside([&](KeyRecords& piece) { write(piece, member); });
}

void SlicedMembers::on_discard() {
  discarded_bytes_ = collection_->bytes();
  add_charge(discarded_bytes_);
}

void SlicedMembers::before_move() {
  while (collection_ != nullptr) put_aside([this](KeyRecords& piece) { step(piece); });
}

// ---- members

bool SlicedMembers::is_new(Bytes name) const {
  if (new_names_.empty()) return false;
  const auto [first, end] = new_names_.equal_range(keyed_hash(name));
  return std::any_of(first, end, [&](const auto& each) { return each.second == name; });
}

bool SlicedMembers::is_wanted(const MemberView& member) const {
  return member.deadline_ms >= now_ms_ && !is_new(member.name);
}

void SlicedMembers::write(KeyRecords& to, const MemberView& member) {
  ASSERT_OP(written_, <, members_);  // U4
  member_form_.write(to.out_, member);
  written_++;
}

// The walk ends with the last old member, so clients that append new ones cannot prolong it.
void SlicedMembers::step(KeyRecords& to) {
  const bool has_more = walk_->step(step_members_, [&](const MemberView& member) {
    if (is_wanted(member)) write(to, member);
  });
  if (!has_more) ASSERT_EQ(written_, members_);  // U3
  if (written_ == members_) leave_collection();
}

// ---- memory

void SlicedMembers::put_aside(const std::function<void(KeyRecords&)>& fill) {
  if (put_aside_.empty() || put_aside_.back().size() >= KeyRecords::kBytesMax)
    put_aside_.emplace_back(file_form_);
  KeyRecords& piece = put_aside_.back();
  const size_t before = piece.size();
  fill(piece);
  add_charge(piece.size() - before);
  // A full piece has just doubled its buffer. A copy has no spare room, which nothing would charge.
  if (piece.size() >= KeyRecords::kBytesMax) piece = KeyRecords(piece);
}

void SlicedMembers::leave_collection() {
  walk_.reset();
  std::exchange(collection_, nullptr)->end_observation();
  drop_charge(std::exchange(discarded_bytes_, 0));
}

void SlicedMembers::forget_names() {
  size_t bytes = 0;
  for (size_t i = 0; i < kNamesForgottenAtOnce && !new_names_.empty(); i++) {
    bytes += kNameNodeBytes + new_names_.begin()->second.size();
    new_names_.erase(new_names_.begin());
  }
  drop_charge(bytes);
}

void SlicedMembers::add_charge(size_t bytes) {
  charged_bytes_ += bytes;
  charge_(static_cast<int64_t>(bytes));
}

void SlicedMembers::drop_charge(size_t bytes) {
  ASSERT_OP(bytes, <=, charged_bytes_);  // U7
  charged_bytes_ -= bytes;
  charge_(-static_cast<int64_t>(bytes));
}

}  // namespace cobnut::rdb
