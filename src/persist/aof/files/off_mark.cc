#include "persist/aof/files/off_mark.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <vector>

#include "base/format.h"
#include "persist/aof/reader/log_reader.h"
#include "persist/snapshot/dump_file.h"

namespace cobnut::aof {
namespace {

constexpr char kName[] = "off";

std::string mark_line(const OffMark& mark) {
  return formatted("last={} dump={}\n", mark.last, mark.dump);
}

}  // namespace

// The beginning has the time of the save, and the end has the sum of all bytes.
std::string fingerprint_of(const std::string& dump) {
  constexpr std::streamoff kEachEnd = 256;  // bytes
  std::ifstream file(dump, std::ios::binary | std::ios::ate);
  if (!file) return {};
  const std::streamoff size = file.tellg();
  std::string ends(2 * kEachEnd, '\0');
  file.seekg(0);
  file.read(ends.data(), std::min(size, kEachEnd));
  file.seekg(std::max<std::streamoff>(size - kEachEnd, 0));
  file.read(ends.data() + kEachEnd, std::min(size, kEachEnd));
  return formatted("{}-{}", size, sum_of(ends));
}

// A line that a crash has cut short is no mark.
OffMark read_off_mark(const std::string& directory) {
  std::ifstream file(directory + "/" + kName, std::ios::binary);
  const std::string line{std::istreambuf_iterator<char>(file), {}};
  constexpr Bytes kLast = "last=", kDump = " dump=";
  const size_t dump = line.find(kDump);
  if (!line.starts_with(kLast) || dump == std::string::npos || !line.ends_with('\n')) return {};
  OffMark mark;
  mark.last = static_cast<uint32_t>(strtoul(line.c_str() + kLast.size(), nullptr, 10));
  mark.dump = line.substr(dump + kDump.size());
  mark.dump.pop_back();
  return mark;
}

int write_off_mark(const LogDirectory& directory, const OffMark& mark) {
  const int error = replace_file(directory.descriptor(), kName, mark_line(mark));
  return error == 0 ? directory.sync() : error;
}

int remove_off_mark(const LogDirectory& directory) {
  if (unlinkat(directory.descriptor(), kName, 0) != 0) return errno == ENOENT ? 0 : errno;
  return directory.sync();
}

// Damage in a log that is too old keeps nobody from a newer dump.rdb, so it is passed over here.
bool is_turned_off(const std::string& directory) {
  const OffMark mark = read_off_mark(directory);
  if (mark.last == 0) return false;
  std::vector<uint32_t> numbers;
  if (numbers_in(directory, &numbers) == 0 && numbers.empty()) return true;  // somebody tidied up
  auto log = LogReader::open(directory, {.on_corruption = OnCorruption::kSkip});
  return log.ok() && !(*log)->files().empty() && (*log)->files().back().number <= mark.last;
}

bool is_dump_newer(const Options& options, const std::string& directory) {
  if (!is_turned_off(directory)) return false;
  const std::string dump = fingerprint_of(dump_path(options));
  return !dump.empty() && dump != read_off_mark(directory).dump;
}

}  // namespace cobnut::aof
