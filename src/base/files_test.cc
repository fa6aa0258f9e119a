#include "base/files.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <cerrno>

using namespace cobnut;

TEST_CASE("read_whole_file reads files and pipes up to a limit") {
  const std::string written = std::string(2 * BUFSIZ, 'x') + '\0';
  const auto read_back = [&](bool is_pipe, size_t bytes_max, std::string& content) {
    int ends[2];
    if (is_pipe) REQUIRE(pipe(ends) == 0);
    if (!is_pipe) ends[1] = dup(ends[0] = open_unnamed_file("/tmp"));
    REQUIRE(write_all(ends[1], written));
    close(ends[1]);
    lseek(ends[0], 0, SEEK_SET);
    FILE* const file = fdopen(ends[0], "rb");
    const int error = read_whole_file(file, bytes_max, content);
    fclose(file);
    return error;
  };
  for (const bool is_pipe : {false, true}) {
    std::string content = "old";
    CHECK(read_back(is_pipe, written.size(), content) == 0);
    CHECK(content == written);
    CHECK(read_back(is_pipe, written.size() - 1, content) == EFBIG);
  }
}

TEST_CASE("read_whole_file says why it has no content") {
  std::string content = "old";
  CHECK(read_whole_file("/dev/null", 9, content) == 0);
  CHECK(content.empty());
  CHECK(read_whole_file("/dev/zero", 9, content) == EFBIG);
  CHECK(read_whole_file("/", 9, content) == EISDIR);
  CHECK(read_whole_file("/dev/null/missing", 9, content) == ENOTDIR);
}
