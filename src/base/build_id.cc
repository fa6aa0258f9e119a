#include "base/build_id.h"

#include <elf.h>
#include <link.h>

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "base/text.h"

namespace cobnut {
namespace {

constexpr size_t kBytes = 8;

// Notes are a header, a name and a text, each rounded up to 4 bytes.
constexpr size_t padded(size_t size) { return (size + 3) / 4 * 4; }

void find_in_notes(const char* at, size_t size, std::string& id) {
  ElfW(Nhdr) note;
  while (size >= sizeof note) {
    memcpy(&note, at, sizeof note);
    const size_t text = sizeof note + padded(note.n_namesz);
    const size_t end = text + padded(note.n_descsz);
    if (end > size) return;
    if (note.n_type == NT_GNU_BUILD_ID && note.n_namesz == 4 &&
        memcmp(at + sizeof note, "GNU", 4) == 0)
      id.assign(at + text, std::min<size_t>(note.n_descsz, kBytes));
    at += end;
    size -= end;
  }
}

// The first object is the program itself.
int look_at(dl_phdr_info* info, size_t, void* id) {
  for (int i = 0; i < info->dlpi_phnum; i++) {
    const ElfW(Phdr)& part = info->dlpi_phdr[i];
    if (part.p_type != PT_NOTE) continue;
    find_in_notes(reinterpret_cast<const char*>(info->dlpi_addr + part.p_vaddr), part.p_memsz,
                  *static_cast<std::string*>(id));
  }
  return 1;
}

}  // namespace

std::string build_id() {
  std::string id;
  dl_iterate_phdr(look_at, &id);
  id.resize(kBytes);
  return hex_digits({reinterpret_cast<const uint8_t*>(id.data()), id.size()});
}

}  // namespace cobnut
