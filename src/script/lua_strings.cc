#include "script/lua_strings.h"

#include <algorithm>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/hash.h"
#include "script/lua.h"

#ifdef COBNUT_HAS_STATIC_LUA

// The parts of Lua's structures that are needed here, in the layout of Lua 5.1.5. There will be no
// other Lua 5.1. lstring.o of the library has the three functions below and no others, so the
// linker leaves it out.
namespace {

// The header that Lua objects of all types share.
struct Object {
  Object* next;
  uint8_t type;
  uint8_t marked;
};

struct Text {  // the bytes follow, and a zero byte
  Text* next;
  uint8_t type;
  uint8_t marked;
  uint8_t reserved;
  uint32_t hash;
  size_t size;
  char* bytes() { return reinterpret_cast<char*>(this + 1); }
};
static_assert(sizeof(Text) == 24);

struct Userdata {
  Object* next;
  uint8_t type;
  uint8_t marked;
  void* metatable;
  void* environment;
  size_t size;
};
static_assert(sizeof(Userdata) == 40);

struct GlobalState {
  Text** chains;  // hash table of the interned strings
  uint32_t count;
  int size;  // a power of two
  lua_Alloc allocate;
  void* of_allocate;
  uint8_t white;  // the bit that new objects are marked with
  uint8_t collecting;
  int sweep_at;
  void* lists[6];
  struct {
    char* bytes;
    size_t used, size;
  } buffer;
  size_t threshold, total, in_use, behind;  // bytes
  int pause;  // collects again when so many percent of what was in use are taken
  int step;   // how much a step collects, in percent as well
  lua_CFunction panic;
  struct {
    void* value;
    int type;
  } registry;
  Object* main_thread;
};

constexpr uint8_t kWhites = 3;
constexpr int kSweepingTexts = 2;  // GlobalState::collecting

GlobalState& global(lua_State* lua) {
  struct State {
    Object object;
    void *top, *base;
    GlobalState* global;
  };
  return *reinterpret_cast<State*>(lua)->global;
}

// Lua collects garbage by steps, one after each piece of memory however large that is. So large
// pieces ask for a longer step, or garbage would grow faster than it is collected.
void pace_collector(GlobalState& state, size_t bytes) {
  constexpr size_t kUsual = 200, kMost = size_t{1} << 24;  // percent
  state.step = static_cast<int>(std::min(kUsual + bytes / 32, kMost));
  // An interpreter without much in it would otherwise collect after some hundred short scripts.
  constexpr size_t kSmall = size_t{1} << 20;
  state.pause = state.total < kSmall ? 500 : 200;
}

// As in Redis's Lua, so that pairs() goes through a table in the same order. Longer keys are rare.
uint32_t hash_of(const char* bytes, size_t size) {
  constexpr size_t kShort = 256;
  if (size > kShort) return static_cast<uint32_t>(cobnut::keyed_hash({bytes, size}));
  auto hash = static_cast<uint32_t>(size);
  for (size_t i = size; i > 0; i--)
    hash ^= (hash << 5) + (hash >> 2) + static_cast<unsigned char>(bytes[i - 1]);
  return hash;
}

}  // namespace

extern "C" {

void* luaM_realloc_(lua_State* lua, void* block, size_t before, size_t size);
void* luaM_toobig(lua_State* lua);

void luaS_resize(lua_State* lua, int size) {
  GlobalState& state = global(lua);
  if (state.collecting == kSweepingTexts) return;
  const size_t bytes = static_cast<size_t>(size) * sizeof(Text*);
  auto** const chains = static_cast<Text**>(luaM_realloc_(lua, nullptr, 0, bytes));
  memset(chains, 0, bytes);
  for (int i = 0; i < state.size; i++) {
    for (Text *text = state.chains[i], *next = nullptr; text != nullptr; text = next) {
      next = text->next;
      Text*& chain = chains[text->hash & static_cast<uint32_t>(size - 1)];
      text->next = chain;
      chain = text;
    }
  }
  luaM_realloc_(lua, state.chains, static_cast<size_t>(state.size) * sizeof(Text*), 0);
  state.chains = chains;
  state.size = size;
}

void* luaS_newlstr(lua_State* lua, const char* bytes, size_t size) {
  GlobalState& state = global(lua);
  const uint32_t hash = hash_of(bytes, size);
  const auto place = [&] { return hash & static_cast<uint32_t>(state.size - 1); };
  for (Text* text = state.chains[place()]; text != nullptr; text = text->next) {
    if (text->hash != hash || text->size != size || memcmp(text->bytes(), bytes, size) != 0)
      continue;
    const bool is_garbage = (text->marked & (state.white ^ kWhites) & kWhites) != 0;
    if (is_garbage) text->marked ^= kWhites;  // it is used again
    return text;
  }
  if (size >= SIZE_MAX / 2) luaM_toobig(lua);
  auto* const text = static_cast<Text*>(luaM_realloc_(lua, nullptr, 0, sizeof(Text) + size + 1));
  *text = {.next = nullptr,
           .type = LUA_TSTRING,
           .marked = static_cast<uint8_t>(state.white & kWhites),
           .reserved = 0,
           .hash = hash,
           .size = size};
  memcpy(text->bytes(), bytes, size);
  text->bytes()[size] = '\0';
  Text*& chain = state.chains[place()];
  text->next = chain;
  chain = text;
  pace_collector(state, size);
  state.count++;
  if (state.count > static_cast<uint32_t>(state.size) && state.size <= INT_MAX / 2)
    luaS_resize(lua, state.size * 2);
  return text;
}

void* luaS_newudata(lua_State* lua, size_t size, void* environment) {
  GlobalState& state = global(lua);
  if (size >= SIZE_MAX / 2) luaM_toobig(lua);
  auto* const data =
      static_cast<Userdata*>(luaM_realloc_(lua, nullptr, 0, sizeof(Userdata) + size));
  *data = {.next = state.main_thread->next,
           .type = LUA_TUSERDATA,
           .marked = static_cast<uint8_t>(state.white & kWhites),
           .metatable = nullptr,
           .environment = environment,
           .size = size};
  state.main_thread->next = reinterpret_cast<Object*>(data);
  pace_collector(state, size);
  return data;
}

}  // extern "C"

#endif  // COBNUT_HAS_STATIC_LUA

namespace cobnut {

void use_own_string_table() {}

}  // namespace cobnut
