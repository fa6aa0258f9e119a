#include "base/own_program.h"

#include <elf.h>
#include <fcntl.h>
#include <link.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <cstring>
#include <filesystem>

#include "base/text.h"

namespace cobnut {
namespace {

constexpr char kExecutedFile[] = "/proc/self/exe";

// The kernel appends " (deleted)" to the name of a file that was replaced.
bool is_bundled_loader(Bytes executed) {
  return executed.substr(executed.rfind('/') + 1).starts_with("cobnut-loader");
}

std::string pin_own_symbols() {
  std::error_code ignored;
  std::filesystem::path executed = std::filesystem::read_symlink(kExecutedFile, ignored);
  if (!is_bundled_loader(executed.native())) return kExecutedFile;
  const std::string program = executed.replace_filename("cobnut");
  const int file = open(program.c_str(), O_PATH | O_CLOEXEC);
  return file >= 0 ? "/proc/self/fd/" + std::to_string(file) : program;
}

constexpr size_t kBytes = 8;

// Notes are a header, a name and a text, each rounded up to 4 bytes.
constexpr size_t note_aligned(size_t size) { return (size + 3) / 4 * 4; }

void find_in_notes(const char* at, size_t size, std::string& id) {
  ElfW(Nhdr) note;
  while (size >= sizeof note) {
    memcpy(&note, at, sizeof note);
    const size_t text = sizeof note + note_aligned(note.n_namesz);
    const size_t end = text + note_aligned(note.n_descsz);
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

Result<std::string> own_program_path() {
  char path[PATH_MAX];
  const ssize_t size = readlink(kExecutedFile, path, sizeof path);
  if (size < 0) {
    const std::string why = strerror(errno);
    return Error{"cannot find this program by /proc/self/exe: " + why};
  }
  const Bytes executed(path, static_cast<size_t>(size));
  if (!is_bundled_loader(executed)) return std::string(executed);
  return (std::filesystem::path(executed).parent_path().parent_path() / "bin/cobnut").string();
}

const char* own_symbols_path() {
  // It is never destroyed, because the process may crash while it exits.
  static const std::string* const path = new std::string(pin_own_symbols());
  return path->c_str();
}

std::string build_id() {
  std::string id;
  dl_iterate_phdr(look_at, &id);
  id.resize(kBytes);
  return hex_digits({reinterpret_cast<const uint8_t*>(id.data()), id.size()});
}

}  // namespace cobnut
