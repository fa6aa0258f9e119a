#include <map>
#include <set>
#include <utility>

#include "base/errors.h"
#include "types/json/change.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

void write_without_nulls(Buffer& out, Node value) {
  if (!value.is(Kind::kObject)) return out.append(value.bytes());
  const size_t begin = begin_container(out);
  uint32_t count = 0;
  each_child(value, [&](const Child& member) {
    if (member.value.is(Kind::kNull)) return;
    out.append(member.packed_name());
    write_without_nulls(out, member.value);
    ++count;
  });
  end_container(out, begin, Kind::kObject, count);
}

class Merger {
 public:
  Merger(Change& change, Work& work, bool may_collide)
      : change_(change), work_(work), may_collide_(may_collide), claimed_(work.memory()) {}

  void merge(const Location& location, Node patch) {
    if (patch.is(Kind::kObject) && location.value.is(Kind::kObject)) {
      MemberFinder members(location.value, patch, work_);
      each_child(patch, [&](const Child& member) {
        merge_member(location, members.find(member.name()), member);
        return !work_.failed();
      });
    } else if (claim(location.value)) {
      if (location.kept == nullptr) work_.spend_location();
      change_.replace(location, as_new_value(patch));
    }
  }

 private:
  void merge_member(const Location& object, const std::optional<Child>& old, const Child& member) {
    if (member.value.is(Kind::kNull)) {
      if (old && claim(old->value) && work_.spend_location()) change_.remove(object.below(*old));
    } else if (old) {
      merge(object.below(*old), member.value);
    } else if (claim(object.value, member.name())) {
      change_.add(object, member.name(), as_new_value(member.value));
    }
  }

  // False: there is an edit for this value already, or for this new member of it.
  bool claim(Node value, std::optional<Bytes> name = std::nullopt) {
    return !may_collide_ || claimed_.emplace(value.begin(), name).second;
  }

  // What the patch makes of a value that is no object.
  Bytes as_new_value(Node patch) {
    if (!patch.is(Kind::kObject)) return patch.bytes();
    Bytes& value = new_values_[patch.begin()];
    if (!value.empty()) return value;
    Buffer out;
    write_without_nulls(out, patch);
    if (out.failed()) work_.fail(std::string(err::kOutOfMemory));
    work_.spend(out.size());
    return value = work_.keep(out.bytes());
  }

  Change& change_;
  Work& work_;
  const bool may_collide_;
  std::pmr::set<std::pair<const char*, std::optional<Bytes>>> claimed_;
  std::map<const char*, Bytes> new_values_;
};

}  // namespace

void merge(Change& change, std::span<const Location* const> locations, Node patch, Work& work) {
  const auto differs = [&](const Location* location) {
    return location->depth != locations[0]->depth;
  };
  Merger merger(change, work, std::ranges::any_of(locations, differs));
  work.allow_for(patch.size());
  for (const Location* location : locations) {
    if (!work.failed()) merger.merge(*location, patch);
  }
}

}  // namespace cobnut::json
