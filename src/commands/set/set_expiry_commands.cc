// Sets: members with a time to live. No version of Redis has these commands. They work as the
// HEXPIRE family of Redis 7.4 does for hashes, with MEMBERS for FIELDS. The rules are in
// commands/member_expiry.
#include "commands/families.h"
#include "commands/member_expiry/member_expiry_family.h"
#include "commands/set/set_support.h"

namespace cobnut {
namespace {

static_assert(kMemberDeadlineMax <= kStoredDeadlineMax && kMemberNoDeadline == kNoDeadline);

class SetMembers final : public ExpiringMembers {
 public:
  SetMembers(Context& cx, const Key& key, Found found) : set_(set_edit(cx, key, found)) {}
  std::optional<int64_t> deadline_ms(Bytes member) const override {
    return set_.view().deadline_ms(member);
  }
  bool set_deadline(Bytes member, int64_t deadline_ms) override {
    return set_.set_deadline(member, deadline_ms);
  }
  void erase(Bytes member) override { ASSERT(set_.erase(member)); }
  bool committed(std::initializer_list<Event> events) override {
    ASSERT_EQ(events.size(), size_t{1});
    return set_.committed(*events.begin());
  }

 private:
  SetEdit set_;
};

struct MembersOfSets {
  static constexpr Text kPrefix = "s";
  static constexpr Text kWhat = "members of a set";
  static constexpr Text kList = "MEMBERS members{nummembers:integer member...}";
  static constexpr std::string_view kComplexity = "O(N) where N is the number of members named";
  static constexpr Type kType = Type::kSet;
  static constexpr MemberEvents kEvents = {
      .expire = Event::kSexpire, .persist = Event::kSpersist, .erase = Event::kSrem};
  static constexpr const MemberListSyntax& kListSyntax = kMembersSyntax;
  using Members = SetMembers;
};

}  // namespace

constinit const std::span<const CommandSpec> kSetExpiryCommands =
    command_rows<kMemberExpiryTable<MembersOfSets>, kSetGroup>();

}  // namespace cobnut
