# How a folder of src/ becomes a library.

# Precompiled headers are parsed once for many files. Every header still includes what it uses: `make lint` compiles it
# without them.
set(STANDARD_HEADERS <algorithm> <array> <atomic> <bit> <chrono> <cstdint> <cstring> <deque> <functional> <map> <memory>
    <mutex> <optional> <set> <span> <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector>)

# cobnut_precompile(NAME headers...): the target _NAME_headers, which has nothing else to build, so nobody waits for more.
# The underscore is for CMake 3.25, which wants the owner of precompiled headers to come before its users by name.
function(cobnut_precompile name)
  file(CONFIGURE OUTPUT empty.cc CONTENT "")
  add_library(_${name}_headers OBJECT ${CMAKE_BINARY_DIR}/empty.cc)
  target_link_libraries(_${name}_headers PRIVATE Threads::Threads)  # its flags must be those of its users
  target_precompile_headers(_${name}_headers PRIVATE ${ARGN})
endfunction()

cobnut_precompile(standard ${STANDARD_HEADERS})
cobnut_precompile(server ${STANDARD_HEADERS} <process/server.h>)

# cobnut_folder(DIRECTORY [HEADERS server] DEPS libraries...): a library of src/DIRECTORY and the directories in it.
# That of types/hash is called types_hash. HEADERS names its precompiled headers, if not the standard ones.
# Appends the library to FOLDERS. Its properties TEST_SOURCES and FUZZ_SOURCES have the files for tests.cmake.
function(cobnut_folder directory)
  cmake_parse_arguments(FOLDER "" HEADERS DEPS ${ARGN})
  if(NOT FOLDER_HEADERS)
    set(FOLDER_HEADERS standard)
  endif()
  string(REPLACE / _ name ${directory})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS src/${directory}/*.cc)
  set(tests ${sources})
  set(fuzzes ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  list(FILTER fuzzes INCLUDE REGEX "_fuzz\\.cc$")
  list(FILTER sources EXCLUDE REGEX "(_test|_fuzz|/main|/testing)\\.cc$")

  add_library(${name} STATIC ${sources})
  target_link_libraries(${name} PUBLIC ${FOLDER_DEPS} Threads::Threads)
  target_precompile_headers(${name} REUSE_FROM _${FOLDER_HEADERS}_headers)
  set_target_properties(${name} PROPERTIES TEST_SOURCES "${tests}" FUZZ_SOURCES "${fuzzes}")
  set(FOLDERS ${FOLDERS} ${name} PARENT_SCOPE)
endfunction()
