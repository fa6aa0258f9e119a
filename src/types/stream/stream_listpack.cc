#include "types/stream/stream_listpack.h"

#include <forward_list>
#include <optional>
#include <utility>
#include <vector>

#include "types/listpack/edit.h"

namespace cobnut {
namespace {

using listpack::Element;
using listpack::View;

constexpr int64_t kDeletedFlag = 1;
constexpr int64_t kMasterFields = 2;

// -- save

// Elements one after another in a string, which becomes a listpack.
class PackWriter {
 public:
  explicit PackWriter(size_t bytes) : pack_(bytes, '\0') {}
  void add(const Element& element) {
    ASSERT(at_ + element.bytes() < pack_.size());
    element.write(pack_.data() + at_);
    at_ += element.bytes();
    count_++;
  }
  void add(int64_t integer) {
    if (integer < 0 || integer > INT8_MAX) return add(Element(integer));
    // Most elements are integers of 7 bits, which are followed by their length of 1.
    ASSERT(at_ + 2 < pack_.size());
    const char entry[] = {static_cast<char>(integer), 1};
    memcpy(&pack_[at_], entry, sizeof entry);
    at_ += sizeof entry;
    count_++;
  }
  void add(const listpack::Value& value) {
    value.is_integer ? add(value.integer) : add(Element(value.bytes));
  }
  std::string finished() && {
    const Bytes pack = listpack::finish(pack_.data(), &pack_[at_], count_);
    ASSERT_EQ(pack.size(), pack_.size());
    return std::move(pack_);
  }

 private:
  std::string pack_;
  size_t at_ = listpack::kHeaderBytes;
  size_t count_ = 0;
};

void add_entry(PackWriter& out, StreamId first, const StreamEntry& entry) {
  const auto fields = static_cast<int64_t>(entry.fields());
  const bool own = !entry.of_master();
  out.add((own ? 0 : kMasterFields) | (entry.deleted() ? kDeletedFlag : 0));
  out.add(static_cast<int64_t>(entry.id.ms - first.ms));
  out.add(static_cast<int64_t>(entry.id.seq - first.seq));
  if (own) out.add(fields);
  entry.for_each([&](Bytes name, const listpack::Value& value) {
    if (own) out.add(Element(name));
    out.add(value);
  });
  out.add(own ? 2 * fields + 4 : fields + 3);
}

}  // namespace

[[gnu::flatten]] std::string listpack_of(const StreamBlock& block) {
  PackWriter out(block.pack_bytes());
  BlockReader reader;
  reader.bypass_cache();
  reader.open(block);
  out.add(int64_t{block.header().live});
  out.add(int64_t{block.header().deleted});
  out.add(static_cast<int64_t>(reader.fields()));
  reader.for_each_name([&](Bytes name) { out.add(Element(name)); });
  out.add(0);
  StreamEntry entry;
  while (reader.next(&entry)) add_entry(out, block.first, entry);
  return std::move(out).finished();
}

// -- load

namespace {

using DigitTexts = std::forward_list<std::string>;  // whose elements stay where they are

// Reads elements one by one and remembers when one is missing or not what it should be.
class PackReader {
 public:
  explicit PackReader(Bytes pack) : at_(pack.data() + listpack::kHeaderBytes) {}
  bool more() const { return ok_ && *at_ != listpack::kEnd; }
  bool ok() const { return ok_; }
  listpack::Value read() {
    ok_ = more();
    if (!ok_) return {};
    size_t bytes = 0;
    const listpack::Value value = View(at_).read(&bytes);
    at_ += bytes;
    return value;
  }
  int64_t integer(int64_t least = INT64_MIN) {
    const listpack::Value value = read();
    ok_ = ok_ && value.is_integer && value.integer >= least;
    return value.integer;
  }
  // A text of whatever it is. That of an integer is kept in `kept`.
  Bytes text(DigitTexts& kept) {
    const listpack::Value value = read();
    if (!value.is_integer) return value.bytes;
    char digits[kIntTextMax];
    return kept.emplace_front(value.text(digits));
  }

 private:
  const char* at_;
  bool ok_ = true;
};

struct LoadedEntry {
  StreamId id;
  std::vector<Bytes> pairs;  // fields and values in turn
};

struct LoadedBlock {
  AccountedCollection& memory;
  StreamBlock block;
  std::vector<Bytes> names;  // the master field names
  StreamId last;             // the last id that was appended
  bool any = false;          // some entry was appended
  StreamId last_live;
  int64_t live = 0, deleted = 0;  // the entries that were read
  // Deleted entries after the last live one. After XSETID to an id below them, entries may follow
  // whose ids are below theirs: then they are forgotten, so that a block's ids ascend.
  std::vector<LoadedEntry> held;
  LoadedEntry current;                  // is reused, which saves allocations for each entry
  std::vector<listpack::Value> values;  // the same; it has one for each master field
  DigitTexts digits;                    // for `held` and `current`
};

[[gnu::noinline]] bool append_loaded(LoadedBlock& to, const LoadedEntry& entry, bool deleted) {
  const size_t offset = to.block.header().bytes;
  if (!append_to_block(to.memory, to.block, to.last, entry.id, entry.pairs, SIZE_MAX)) return false;
  if (deleted) mark_deleted(to.memory, to.block, offset);
  to.last = entry.id;
  to.any = true;
  return true;
}

// Appends the deleted entries that were held back, as far as their ids are below the live entry
// that follows. nullopt: none follows.
bool append_held(LoadedBlock& to, std::optional<StreamId> follows) {
  for (const LoadedEntry& entry : to.held) {
    if ((follows && entry.id >= *follows) || (to.any && entry.id <= to.last)) continue;
    if (!append_loaded(to, entry, true)) return false;
  }
  to.held.clear();
  return true;
}

// Reads the rest of a live entry with the master fields, as most are. REQUIRES: none is held.
bool load_usual_entry(PackReader& in, LoadedBlock& to, StreamId id) {
  for (listpack::Value& value : to.values) value = in.read();
  if (in.integer() != std::ssize(to.values) + 3 || !in.ok()) return false;
  if (to.live++ > 0 && id <= to.last_live) return false;
  to.last_live = id;
  to.any = true;
  return append_values(to.memory, to.block, std::exchange(to.last, id), id, to.values);
}

bool load_any_entry(PackReader& in, LoadedBlock& to, StreamId id, int64_t flags) {
  if (to.held.empty()) to.digits.clear();
  LoadedEntry& entry = to.current;
  entry.id = id;
  entry.pairs.clear();
  const bool own = (flags & kMasterFields) == 0;
  const auto fields = own ? in.integer(0) : static_cast<int64_t>(to.names.size());
  if (!in.ok() || flags > (kDeletedFlag | kMasterFields)) return false;
  for (int64_t i = 0; i < fields && in.ok(); i++) {
    entry.pairs.push_back(own ? in.text(to.digits) : to.names[static_cast<size_t>(i)]);
    entry.pairs.push_back(in.text(to.digits));
  }
  if (!in.ok() || in.integer() != (own ? 2 * fields + 4 : fields + 3) || !in.ok()) return false;
  if (flags & kDeletedFlag) {
    to.deleted++;
    to.held.push_back(entry);
    return true;
  }
  if (to.live > 0 && entry.id <= to.last_live) return false;
  to.live++;
  to.last_live = entry.id;
  return append_held(to, entry.id) && append_loaded(to, entry, false);
}

[[gnu::flatten]] bool load_entries(PackReader in, LoadedBlock& to) {
  const StreamId first = to.block.first;
  while (in.more()) {
    const int64_t flags = in.integer(0);
    const auto ms = static_cast<uint64_t>(in.integer());
    const auto seq = static_cast<uint64_t>(in.integer());
    const StreamId id{first.ms + ms, first.seq + seq};
    if (id < first) return false;
    const bool is_usual = flags == kMasterFields && to.held.empty();
    if (!(is_usual ? load_usual_entry(in, to, id) : load_any_entry(in, to, id, flags)))
      return false;
  }
  return in.ok();
}

}  // namespace

bool block_of_listpack(AccountedCollection& memory, StreamId first, Bytes pack,
                       StreamBlock* block) {
  PackReader in(pack);
  const int64_t live = in.integer(0);
  const int64_t deleted = in.integer(0);
  const int64_t fields = in.integer(0);
  LoadedBlock loaded{.memory = memory, .last = first};
  DigitTexts digits;  // for all of the block
  for (int64_t i = 0; i < fields && in.ok(); i++) loaded.names.push_back(in.text(digits));
  if (!in.ok() || in.integer() != 0 || !in.more()) return false;
  if (!create_block(memory, first, loaded.names, 1, pack.size(), &loaded.block)) return false;
  loaded.values.resize(loaded.names.size());
  const bool ok = load_entries(in, loaded) && append_held(loaded, std::nullopt) && loaded.any;
  if (!ok || loaded.live != live || loaded.deleted != deleted) {
    free_block(memory, loaded.block);
    return false;
  }
  trim_capacity(memory, loaded.block);
  *block = loaded.block;
  return true;
}

}  // namespace cobnut
