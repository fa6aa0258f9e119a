#include "compression/dictionary.h"

#include <zdict.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/mutex.h"

namespace cobnut::compression {
namespace {

// On records of 830 bytes, neither level 3 nor twice the size of the dictionary saves 5 % more.
constexpr int kLevel = 1;
constexpr size_t kDictionaryBytes = 32 << 10;

struct FreeZstd {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
  void operator()(ZSTD_CDict* table) const { ZSTD_freeCDict(table); }
  void operator()(ZSTD_DDict* table) const { ZSTD_freeDDict(table); }
};
template <typename T>
using Zstd = std::unique_ptr<T, FreeZstd>;

class Contexts;

struct Registry {
  Mutex mutex;
  std::array<std::atomic<const Dictionary*>, Dictionary::kIds> by_id{};  // changed under the mutex
  std::atomic<size_t> bytes{0};
  size_t dictionaries GUARDED_BY(mutex) = 0;
  uint64_t serials GUARDED_BY(mutex) = 0;
  std::vector<Contexts*> contexts GUARDED_BY(mutex);
};

// It is never destroyed, since a detached thread may end after main().
Registry& registry() {
  static Registry* const instance = new Registry;
  return *instance;
}

// The contexts of one thread. It uses them only while a dictionary lives, so the thread that frees
// the last dictionary may clear them.
class Contexts {
 public:
  Contexts() {
    Registry& all = registry();
    const MutexLock lock(all.mutex);
    all.contexts.push_back(this);
  }
  ~Contexts() {
    Registry& all = registry();
    const MutexLock lock(all.mutex);
    std::erase(all.contexts, this);
    clear();
  }

  void clear() {
    compressing.reset();
    decompressing.reset();
    recount();
  }
  void recount() {
    const size_t bytes =
        ZSTD_sizeof_CCtx(compressing.get()) + ZSTD_sizeof_DCtx(decompressing.get());
    if (bytes != counted_) registry().bytes += bytes - std::exchange(counted_, bytes);
  }

  Zstd<ZSTD_CCtx> compressing;
  Zstd<ZSTD_DCtx> decompressing;

 private:
  size_t counted_ = 0;
};

Contexts& contexts_of_thread() {
  thread_local Contexts contexts;
  return contexts;
}

// `context` is made at its first use.
Bytes compress_with(Zstd<ZSTD_CCtx>& context, const ZSTD_CDict* table, uint8_t id, Bytes text,
                    char* to, size_t room) {
  ASSERT(!text.empty());
  if (context == nullptr) {
    context.reset(ZSTD_createCCtx());
    if (context == nullptr) return {};
    ZSTD_CCtx_setParameter(context.get(), ZSTD_c_dictIDFlag, 0);  // saves 4 bytes of each value
  }
  ZSTD_CCtx_reset(context.get(), ZSTD_reset_session_only);  // the last frame may not have fitted
  if (table == nullptr || ZSTD_isError(ZSTD_CCtx_refCDict(context.get(), table))) return {};
  to[0] = static_cast<char>(id);
  const size_t frame_bytes =
      ZSTD_compress2(context.get(), to + 1, room - 1, text.data(), text.size());
  return ZSTD_isError(frame_bytes) ? Bytes() : Bytes(to, 1 + frame_bytes);
}

// zstd does not train on very few values. Their text serves as the dictionary then.
std::string content_from(std::span<const std::string> values) {
  std::string all;
  std::vector<size_t> sizes;
  for (const std::string& value : values) {
    all += value;
    sizes.push_back(value.size());
  }
  std::string content(kDictionaryBytes, '\0');
  const size_t bytes = ZDICT_trainFromBuffer(content.data(), content.size(), all.data(),
                                             sizes.data(), static_cast<unsigned>(sizes.size()));
  if (!ZDICT_isError(bytes)) return content.substr(0, bytes);
  // The first byte keeps zstd from taking a client's text for the header of a trained dictionary.
  return '\0' + all.substr(0, kDictionaryBytes - 1);
}

}  // namespace

struct Dictionary::Tables {
  explicit Tables(std::string text)
      : content(std::move(text)),
        compressing(ZSTD_createCDict(content.data(), content.size(), kLevel)),
        decompressing(ZSTD_createDDict(content.data(), content.size())) {}

  size_t bytes() const {
    return content.size() + ZSTD_sizeof_CDict(compressing.get()) +
           ZSTD_sizeof_DDict(decompressing.get());
  }

  const std::string content;
  const Zstd<ZSTD_CDict> compressing;
  const Zstd<ZSTD_DDict> decompressing;
};

DictionaryPointer Dictionary::train(std::span<const std::string> values, uint8_t map) {
  ASSERT(!values.empty());
  auto tables = std::make_unique<const Tables>(content_from(values));
  if (tables->compressing == nullptr || tables->decompressing == nullptr) return nullptr;
  Registry& all = registry();
  const MutexLock lock(all.mutex);
  const auto free = std::ranges::find_if(all.by_id, [](auto& each) { return each == nullptr; });
  if (free == all.by_id.end()) return nullptr;
  all.dictionaries++;
  all.bytes += tables->bytes();
  const auto id = static_cast<uint8_t>(free - all.by_id.begin());
  DictionaryPointer dictionary(new Dictionary(std::move(tables), id, ++all.serials, map));
  free->store(dictionary.get());
  return dictionary;
}

Dictionary::Dictionary(std::unique_ptr<const Tables> tables, uint8_t id, uint64_t serial,
                       uint8_t map)
    : tables_(std::move(tables)), serial_(serial), id_(id), map_(map) {}

Dictionary::~Dictionary() {
  Registry& all = registry();
  const MutexLock lock(all.mutex);
  all.by_id[id_].store(nullptr);
  all.bytes -= tables_->bytes();
  if (--all.dictionaries > 0) return;
  for (Contexts* contexts : all.contexts) contexts->clear();
}

size_t Dictionary::room_for_any(size_t text_bytes) { return 1 + ZSTD_compressBound(text_bytes); }

Bytes Dictionary::compress(Bytes text, char* to, size_t room) const {
  Contexts& contexts = contexts_of_thread();
  const Bytes compressed =
      compress_with(contexts.compressing, tables_->compressing.get(), id_, text, to, room);
  contexts.recount();
  return compressed;
}

// ---- compressed values

const Dictionary& dictionary_of(Bytes compressed) {
  const Dictionary* const dictionary = registry().by_id[static_cast<uint8_t>(compressed[0])].load();
  ASSERT(dictionary != nullptr);
  return *dictionary;
}

size_t plain_size(Bytes compressed) {
  const size_t bytes = ZSTD_getFrameContentSize(compressed.data() + 1, compressed.size() - 1);
  ASSERT_OP(bytes, <=, kValueBytesMax);
  return bytes;
}

void decompress(Bytes compressed, char* to) {
  Contexts& contexts = contexts_of_thread();
  if (contexts.decompressing == nullptr) {
    contexts.decompressing.reset(ZSTD_createDCtx());
    ASSERT(contexts.decompressing != nullptr);  // as with operator new: a read cannot fail
    contexts.recount();
  }
  const size_t bytes = plain_size(compressed);
  const size_t written = ZSTD_decompress_usingDDict(
      contexts.decompressing.get(), to, bytes, compressed.data() + 1, compressed.size() - 1,
      dictionary_of(compressed).tables_->decompressing.get());
  ASSERT_EQ(written, bytes);
}

// ---- higher levels

struct Recompressor::State {
  int level;
  Zstd<ZSTD_CCtx> context;
  std::map<uint64_t, Zstd<ZSTD_CDict>> tables;  // by serial
};

Recompressor::Recompressor(int level) : state_(new State{.level = level}) {}
Recompressor::~Recompressor() = default;

Bytes Recompressor::compress(const Dictionary& dictionary, Bytes text, char* to) {
  Zstd<ZSTD_CDict>& table = state_->tables[dictionary.serial()];
  const std::string& content = dictionary.tables_->content;
  if (table == nullptr)
    table.reset(ZSTD_createCDict(content.data(), content.size(), state_->level));
  return compress_with(state_->context, table.get(), dictionary.id(), text, to, text.size());
}

bool shrink_together(std::span<const std::string> values) {
  constexpr size_t kTestedBytesMax = 256 << 10;  // takes less than a millisecond
  std::string all;
  for (const Bytes value : values) all += value.substr(0, kTestedBytesMax / values.size());
  std::string smaller(all.size() - all.size() / 8, '\0');
  return !ZSTD_isError(
      ZSTD_compress(smaller.data(), smaller.size(), all.data(), all.size(), kLevel));
}

// ---- of the whole process

size_t count_dictionaries(std::optional<uint8_t> map) {
  Registry& all = registry();
  const MutexLock lock(all.mutex);
  if (!map) return all.dictionaries;
  return static_cast<size_t>(std::ranges::count_if(
      all.by_id, [map](const Dictionary* each) { return each != nullptr && each->map() == map; }));
}

size_t bytes_of_dictionaries() { return registry().bytes.load(); }

}  // namespace cobnut::compression
