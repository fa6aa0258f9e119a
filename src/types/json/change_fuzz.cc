// The same changes are made to a Document and to its packed bytes without branches. Both must stay
// equal, and the Document must find each child and give back all memory.
#include <random>

#include "types/json/change.h"
#include "types/json/path/path.h"
#include "types/json/testing/test_json.h"
#include "types/json/writer.h"

using namespace cobnut;
using namespace cobnut::json;

namespace {

std::string wide(bool is_object, const std::string& first) {
  std::string text = is_object ? "{\"k0\":" + first : "[" + first;
  for (size_t i = 1; i < 120; i++)
    text += (is_object ? ",\"k" + std::to_string(i) + "\":\"" : ",\"") +
            std::string(i * 37 % 300, 'x') + "\"";
  return text + (is_object ? "}" : "]");
}

const std::string kValues[] = {packed(wide(true, wide(false, wide(true, "[1]")))),
                               packed(wide(false, "{}")), packed("7"),
                               packed(R"({"k0":{"k1":null},"k2":null,"k500":[]})"),
                               packed('"' + std::string(9000, 's') + '"')};
constexpr Bytes kPaths[] = {"$",      "$.k0",       "$.k0[0]",  "$.k119", "$..k0",
                            "$..[0]", "$..[-1,60]", "$..[::3]", "$.*",    "$..[?length(@)>100]"};

void make_edits(Change& change, Node root, Work& work, uint64_t seed) {
  std::mt19937_64 random(seed);
  const Matches matches =
      select(parse_path(kPaths[random() % std::size(kPaths)], work), root, work, Keep::kDistinct);
  const Node value(kValues[random() % std::size(kValues)].data());
  const uint64_t kind = random() % 6;
  if (kind == 0) return merge(change, matches, value, work);
  for (const Location* location : matches) {
    const Node old = location->value;
    const uint32_t count = old.is_container() ? old.count() : 0, index = random() % (count + 1);
    const Bytes name = work.keep("k" + std::to_string(random() % 300));
    if (kind <= 2 && location->parent != nullptr) {
      kind == 1 ? change.remove(*location) : change.replace(*location, value.bytes());
    } else if (old.is(Kind::kArray)) {
      kind == 3 ? change.trim(*location, index, random() % (count - index + 1))
                : change.insert(*location, index, value.bytes(), 1);
    } else if (old.is(Kind::kObject) && !work.member(old, name)) {
      change.add(*location, name, value.bytes());
    } else if (old.is(Kind::kString) && value.is(Kind::kString)) {
      change.extend(*location, value);
    }
  }
}

void check_lookups(Node value, Work& work) {
  if (!value.is_branch() || !value.is_container()) return;
  size_t bytes = value.size(), count = 0;
  each_child(value, [&](const Child& child) {
    const auto found =
        value.is(Kind::kArray) ? work.element(value, count) : work.member(value, child.name());
    ASSERT(found && found->begin == child.begin);
    bytes += child.packed_name().size() + child.value.whole_size();
    check_lookups(child.value, work);
    ++count;
    return true;
  });
  ASSERT(bytes == value.whole_size() && count == value.count());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr size_t kBytesMax = 500'000, kChangesMax = 40;
  CollectionHeap heap(large_allocator(AllocatorKind::kPooled));
  std::string flat = kValues[0];
  auto* const document = new Document(heap, Node(flat.data()));
  for (uint64_t i = 0, seed = 0; i < std::min(size, kChangesMax); i++) {
    seed = seed * 257 + data[i];
    Work work(false);
    Change of_flat(Node(flat.data()), {}, work), of_document(document->root(), {}, work);
    make_edits(of_flat, Node(flat.data()), work, seed);
    make_edits(of_document, document->root(), work, seed);
    if (of_flat.edits().empty() || of_flat.size() > kBytesMax) continue;
    Buffer scratch, changed, copy;
    if (!of_document.apply(document, scratch)) continue;  // the root is replaced
    if (!of_flat.apply(nullptr, changed)) flat = changed.bytes();
    write_flat(copy, document->root());
    ASSERT(copy.bytes() == flat);
    check_lookups(document->root(), work);
  }
  heap.discard(document);
  return 0;
}
