#include "types/json/work.h"

#include <algorithm>
#include <compare>

#include "base/assert.h"
#include "base/format.h"
#include "memory/large.h"

namespace cobnut::json {
namespace {

// Children scanned, and bytes compared, per step.
constexpr size_t kPassedPerStep = 4, kComparedPerStep = 64;
constexpr size_t kStepsToProbe = 16;  // steps charged for the cache misses of a hash lookup
constexpr size_t kStepsToBisect = 8;
constexpr uint32_t kUnsortedMembersMax = 64;

// A long double holds every integer and every double exactly.
std::partial_ordering order_of_numbers(Node a, Node b) {
  if (a.is(Kind::kInteger) && b.is(Kind::kInteger)) return a.integer() <=> b.integer();
  const auto exact = [](Node number) {
    return number.is(Kind::kInteger) ? static_cast<long double>(number.integer()) : number.real();
  };
  return exact(a) <=> exact(b);
}

bool spend_on_texts(Node a, Node b, Work& work) {
  return work.spend(1 + std::min(a.text().size(), b.text().size()) / kComparedPerStep);
}

bool have_equal_elements(Node a, Node b, Numbers numbers, Work& work) {
  size_t run = 0;
  Bytes rest;
  return each_child(b, [&](const Child& child) {
    if (rest.empty()) rest = a.run(run++);
    const Node element(rest.begin());
    rest.remove_prefix(element.size());
    return are_equal(element, child.value, numbers, work);
  });
}

constexpr size_t kWorkArenaBlockMax = 16 << 10;
// The pooled allocator maps larger blocks, so their pages go back to the system at once.
constexpr size_t kWorkHeapBlockMax = 2 << 20;

}  // namespace

void* WorkMemory::do_allocate(size_t bytes, size_t alignment) {
  return bytes > kWorkArenaBlockMax ? heap_.allocate(bytes, alignment)
                                    : arena_.allocate(bytes, alignment);
}

void WorkMemory::do_deallocate(void* block, size_t bytes, size_t alignment) {
  if (bytes > kWorkArenaBlockMax) heap_.deallocate(block, bytes, alignment);
}

void* WorkMemory::CountedHeap::do_allocate(size_t bytes, size_t alignment) {
  used_bytes += bytes;
  if (charge) charge->set(used_bytes);
  if (bytes <= kWorkHeapBlockMax)
    return std::pmr::new_delete_resource()->allocate(bytes, alignment);
  char* const block = large_allocator(AllocatorKind::kPooled).allocate(bytes);
  ASSERT(block != nullptr);  // as with `new`
  return block;
}

void WorkMemory::CountedHeap::do_deallocate(void* block, size_t bytes, size_t alignment) {
  used_bytes -= bytes;
  if (charge) charge->set(used_bytes);
  if (bytes <= kWorkHeapBlockMax)
    return std::pmr::new_delete_resource()->deallocate(block, bytes, alignment);
  large_allocator(AllocatorKind::kPooled).release(static_cast<char*>(block), bytes);
}

bool Work::fail(std::string error) {
  if (!failed()) error_ = std::move(error);
  steps_ = INT64_MIN / 2;
  return false;
}

bool Work::fail_by_steps() {
  return !failed() &&
         fail(formatted(
             "ERR the path takes more than {} steps plus {} for each byte of the document", kSteps,
             kStepsPerByte));
}

// The vectors and the arena grow by doubling, so the next locations take at most twice as much as
// the work has now.
bool Work::reserve_locations() {
  if (failed()) return false;
  if (locations_ < 0)
    return fail(formatted("ERR the path leads to more than {} values", kLocationsMax));
  unreserved_below_ = std::max<int64_t>(locations_ - kLocationsPerReservation, 0);
  const size_t wanted = 2 * memory_.heap_bytes();
  if (wanted <= reserved_bytes_) return true;
  reservation_.release();
  reserved_bytes_ = wanted;
  return reservation_.take(wanted) || fail(no_spare_memory_error());
}

std::optional<Child> Work::member(Node object, Bytes name) {
  size_t passed = 0;
  const std::optional<Child> found = find_member(object, name, &passed);
  spend((object.is_branch() ? kStepsToProbe : 1) + 2 * passed / kPassedPerStep +
        name.size() / kComparedPerStep);
  return found;
}

std::optional<Child> Work::element(Node array, uint64_t index) {
  size_t passed = 0;
  const std::optional<Child> found = find_element(array, index, &passed);
  spend(1 + passed / kPassedPerStep);
  return found;
}

const Location* Work::keep(const Location& location) {
  if (location.kept != nullptr) return location.kept;
  spend_location();
  Location* const copy = make(location);
  if (location.parent != nullptr) copy->parent = keep(*location.parent);
  return location.kept = copy->kept = copy;
}

MemberFinder::MemberFinder(Node object, Node names, Work& work) : object_(object), work_(work) {
  const auto has_many = [](Node each) {  // counting would walk a short object
    return each.whole_size() > UINT8_MAX && each.count() > kUnsortedMembersMax;
  };
  if (object.is_branch() || !has_many(names) || !has_many(object)) return;
  work.spend(kStepsToBisect * object.count());
  each_child(object, [&](const Child& member) { sorted_.push_back(member); });
  std::ranges::sort(sorted_, {}, &Child::name);
}

std::optional<Child> MemberFinder::find(Bytes name) {
  if (sorted_.empty()) return work_.member(object_, name);
  work_.spend(kStepsToBisect + name.size() / kComparedPerStep);
  const auto found = std::ranges::lower_bound(sorted_, name, {}, &Child::name);
  return found != sorted_.end() && found->name() == name ? std::optional(*found) : std::nullopt;
}

bool are_equal(Node a, Node b, Numbers numbers, Work& work) {
  if (a.is(Kind::kString) && b.is(Kind::kString))
    return spend_on_texts(a, b, work) && a.text() == b.text();
  if (!work.spend(1 + std::min(a.size(), b.size()) / kComparedPerStep)) return false;
  if (a.is_number() && b.is_number())
    return (numbers == Numbers::kByValue || a.kind() == b.kind()) &&
           std::is_eq(order_of_numbers(a, b));
  if (a.kind() != b.kind()) return false;
  if (!a.is_container()) return a.bytes() == b.bytes();
  if (a.count() != b.count()) return false;
  if (a.is(Kind::kArray)) return have_equal_elements(a, b, numbers, work);
  MemberFinder members(a, b, work);
  return each_child(b, [&](const Child& child) {
    const std::optional<Child> other = members.find(child.name());
    return other && are_equal(other->value, child.value, numbers, work);
  });
}

bool is_less(Node a, Node b, Work& work) {
  if (a.is_number() && b.is_number()) return std::is_lt(order_of_numbers(a, b));
  return a.is(Kind::kString) && b.is(Kind::kString) && spend_on_texts(a, b, work) &&
         a.text() < b.text();
}

}  // namespace cobnut::json
