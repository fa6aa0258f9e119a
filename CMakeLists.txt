# Cobnut: one static library per folder of src/, in the order of the layers (src/LAYERS.md).
# A folder is compiled from whatever .cc files it holds: X_test.cc goes to the folder's test program,
# X_fuzz.cc is a fuzz target of its own, all else to the library.
cmake_minimum_required(VERSION 3.25)
project(cobnut CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Without DEBUG_ASSERT, with ASSERT. GET, SET, SADD, ZADD take 5 to 7 % fewer instructions than at -O2 with frame
# pointers.
set(CMAKE_CXX_FLAGS_RELEASE "-O3 -g1 -DNDEBUG")
# For sanitizer runs, with DEBUG_ASSERT: they compile in less than half the time that -O2 -g takes.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")
set(SANITIZE "" CACHE STRING "address | undefined | address,undefined | thread | empty")
option(COBNUT_LIBFUZZER "build the fuzz targets with clang's libFuzzer instead of the smoke driver" OFF)
set(QUICK_BUILD "$ENV{COBNUT_QUICK_BUILD}")  # .ci/run asks for it: it builds everything from nothing


find_program(CCACHE ccache)
if(CCACHE)
  # Without the first setting ccache takes no file that uses precompiled headers. With the others, all clones of the
  # project share its results.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${CCACHE})
  add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}=..)
endif()
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl>=3)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)

add_compile_options(-Wall -Wextra -Wshadow -Wnon-virtual-dtor -Wno-missing-field-initializers
                    -fno-exceptions -fno-rtti)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-Wthread-safety)
else()
  set(FALSE_ALARMS -Wno-restrict -Wno-stringop-overflow -Wno-array-bounds)  # of g++ 12 about std::string at -O3 (GCC bug 105651)
  add_compile_options(${FALSE_ALARMS})
endif()
if(WERROR)
  add_compile_options(-Werror)
endif()
if(SANITIZE)
  # vptr needs RTTI, which only the tests are compiled with
  add_compile_options(-fsanitize=${SANITIZE} -fno-sanitize-recover=all -fno-sanitize=vptr -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${SANITIZE})
  if(QUICK_BUILD AND SANITIZE STREQUAL "address,undefined")
    # These check each use of a pointer, which takes a large part of the build. `address` finds most of their faults too.
    add_compile_options(-fno-sanitize=null,object-size,alignment,pointer-overflow)
  endif()
endif()
# The program is linked with link-time optimisation (14 % fewer instructions per pipelined GET); the tests, which are
# many, are not: objects of the program carry both forms.
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT SANITIZE)
  set(LTO ON)
  set(CMAKE_AR gcc-ar)
  set(CMAKE_RANLIB gcc-ranlib)
  add_compile_options(-flto -ffat-lto-objects)
  set(NO_LTO -fno-lto)
endif()
include_directories(${CMAKE_SOURCE_DIR}/src)
enable_testing()

# The standard headers are parsed once for the sources and once for the tests, which saves a third of a build. Every header
# still includes what it uses: `make lint` reads it without them.
set(STANDARD_HEADERS <algorithm> <array> <atomic> <bit> <cstdint> <cstring> <functional> <map> <memory> <mutex>
    <optional> <span> <string> <string_view> <thread> <utility> <variant> <vector>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-fpch-preprocess)  # for ccache
endif()

add_library(doctest_main STATIC tests/doctest_main.cc)
target_compile_options(doctest_main PUBLIC -fexceptions -frtti PRIVATE ${NO_LTO} -O1)
target_compile_definitions(doctest_main PUBLIC DOCTEST_CONFIG_SUPER_FAST_ASSERTS)  # an assertion is one call
add_library(fuzz_driver STATIC tests/fuzz_driver.cc)
add_library(linearizability STATIC tests/linearizability.cc)
target_include_directories(linearizability PUBLIC tests)
add_executable(linearizability_test tests/linearizability_test.cc)
target_link_options(linearizability_test PRIVATE ${NO_LTO})
target_compile_options(linearizability_test PRIVATE ${NO_LTO} -O1)
target_link_libraries(linearizability_test PRIVATE linearizability doctest_main)
add_test(NAME linearizability COMMAND linearizability_test)

add_custom_target(unit_tests)    # every test program and fuzz smoke that needs no server
add_custom_target(shared_tests)  # those of the folders whose state several threads share

# cobnut_folder(NAME dir DEPS libs...): library NAME from src/dir and its folders, test program NAME_test, fuzz targets.
function(cobnut_folder name dir)
  cmake_parse_arguments(A "" "" "DEPS" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${dir}/*.cc)
  set(tests ${sources})
  set(fuzzes ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  list(FILTER fuzzes INCLUDE REGEX "_fuzz\\.cc$")
  list(FILTER sources EXCLUDE REGEX "(_test|_fuzz|/main)\\.cc$")
  if(sources)
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PUBLIC ${A_DEPS} Threads::Threads)
    cobnut_precompiled(${name})
    cobnut_grouped(${name})
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${A_DEPS} Threads::Threads)
  endif()
  cobnut_tests(${name} "${tests}" "${fuzzes}")
endfunction()

# Compiles the files of a target in groups, so that their headers and templates are compiled once for each group. That
# shortens a build from nothing, and lengthens one after a small change. So only a quick build does it.
function(cobnut_grouped name)
  set_property(GLOBAL APPEND PROPERTY GROUPED_TARGETS ${name})
endfunction()

function(cobnut_make_groups)
  get_property(targets GLOBAL PROPERTY GROUPED_TARGETS)
  foreach(name ${targets})
    get_target_property(sources ${name} SOURCES)
    list(APPEND all_sources ${sources})
    list(JOIN sources "," joined)
    list(APPEND arguments ${joined})
    set_target_properties(${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
    target_compile_options(${name} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage> -Wno-shadow)
  endforeach()
  execute_process(COMMAND ${CMAKE_SOURCE_DIR}/tools/lint/groups.py 12 ${arguments} OUTPUT_VARIABLE groups
                  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  foreach(source group IN ZIP_LISTS all_sources groups)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP group_${group})
  endforeach()
endfunction()
if(QUICK_BUILD)
  cmake_language(DEFER CALL cobnut_make_groups)  # when all targets are known
endif()

# CMake 3.25 wants the owner of precompiled headers to come first by name, so it is `base` and `base_test`.
function(cobnut_precompiled name)
  if(name STREQUAL "base")
    target_precompile_headers(base PRIVATE ${STANDARD_HEADERS})
  elseif(name STREQUAL "base_test")
    target_precompile_headers(base_test PRIVATE <doctest/doctest.h> ${STANDARD_HEADERS})
  # Nearly every file of these includes the headers of ours that are named here.
  elseif(name STREQUAL "executor")
    target_precompile_headers(executor PRIVATE ${STANDARD_HEADERS} <process/server.h>)
  elseif(name MATCHES "^(persist|replication|net|http|server)$")
    target_precompile_headers(${name} REUSE_FROM executor)
  elseif(name STREQUAL "commands")
    target_precompile_headers(commands PRIVATE ${STANDARD_HEADERS} <process/server.h> <command/arguments.h>)
  elseif(name STREQUAL "commands_test")
    target_precompile_headers(commands_test PRIVATE <doctest/doctest.h> ${STANDARD_HEADERS} <commands/testing.h>)
  elseif(name MATCHES "_test$")
    target_precompile_headers(${name} REUSE_FROM base_test)
  else()
    target_precompile_headers(${name} REUSE_FROM base)
  endif()
endfunction()

function(cobnut_tests name tests fuzzes)
  if(tests)
    add_executable(${name}_test ${tests})
    target_compile_options(${name}_test PRIVATE -fexceptions -frtti)
    target_link_libraries(${name}_test PRIVATE ${name} doctest_main)
    cobnut_precompiled(${name}_test)
    cobnut_grouped(${name}_test)
    target_link_options(${name}_test PRIVATE ${NO_LTO})
    target_compile_options(${name}_test PRIVATE ${NO_LTO} -O1)  # a third less to compile than -O3
    set(runs ${name})
    if(name MATCHES "^(commands|keyspace)$")  # in one run, each takes more than 4 minutes under a sanitizer
      add_test(NAME ${name} COMMAND ${name}_test --test-case-exclude=*random*)
      add_test(NAME ${name}_random COMMAND ${name}_test --test-case=*random*)
      list(APPEND runs ${name}_random)
    else()
      add_test(NAME ${name} COMMAND ${name}_test)
    endif()
    set_tests_properties(${runs} PROPERTIES TIMEOUT 600)
    add_dependencies(unit_tests ${name}_test)
    if(name MATCHES "^(base|loop|shard|clients|process|executor|persist|replication|commands|net|server)$")
      add_dependencies(shared_tests ${name}_test)
      set_tests_properties(${runs} PROPERTIES LABELS shared)
    endif()
  endif()
  foreach(file ${fuzzes})
    get_filename_component(target ${file} NAME_WE)
    add_executable(${target} ${file})
    target_link_options(${target} PRIVATE ${NO_LTO})
    target_compile_options(${target} PRIVATE ${NO_LTO} -O1)
    target_link_libraries(${target} PRIVATE ${name})
    if(COBNUT_LIBFUZZER)
      target_compile_options(${target} PRIVATE -fsanitize=fuzzer)
      target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    else()
      target_link_libraries(${target} PRIVATE fuzz_driver)
      add_test(NAME ${target} COMMAND ${target} --seconds 1)
      add_dependencies(unit_tests ${target})
    endif()
  endforeach()
endfunction()

find_library(MD md REQUIRED)
find_library(BOOST_CONTEXT libboost_context.a REQUIRED)
cobnut_folder(base base DEPS ${MD} ${BOOST_CONTEXT})
cobnut_folder(memory memory DEPS base)
if(SANITIZE)  # a sanitizer brings its own malloc: jemalloc's calls fall back to it (memory/large.cc)
  target_compile_definitions(memory PUBLIC COBNUT_NO_JEMALLOC)
else()
  target_link_libraries(memory PUBLIC PkgConfig::JEMALLOC)
endif()
cobnut_folder(loop loop DEPS base PkgConfig::UV PkgConfig::OPENSSL)
cobnut_folder(resp resp DEPS memory)
cobnut_folder(config config DEPS base)
target_compile_definitions(config_test PRIVATE COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
cobnut_folder(metrics metrics DEPS base)
cobnut_folder(access access DEPS base)
cobnut_folder(keyspace keyspace DEPS memory metrics)
cobnut_folder(types_listpack types/listpack DEPS keyspace)
cobnut_folder(types_stream types/stream DEPS types_listpack)
cobnut_folder(types_bitmap types/bitmap DEPS base)
cobnut_folder(types_hyperloglog types/hyperloglog DEPS base)
cobnut_folder(types_list types/list DEPS types_listpack)
cobnut_folder(types_string types/string DEPS keyspace)
cobnut_folder(types_member_table types/member_table DEPS keyspace)
cobnut_folder(types_hash types/hash DEPS types_listpack types_member_table)
cobnut_folder(types_set types/set DEPS types_listpack types_member_table)
cobnut_folder(types_zset types/zset DEPS types_listpack)
cobnut_folder(types_geo types/geo DEPS base)

find_library(LZF lzf REQUIRED)
cobnut_folder(rdb rdb DEPS config ${LZF}
              types_hash
              types_list
              types_set
              types_stream
              types_string
              types_zset)

cobnut_folder(shard shard DEPS keyspace)
target_link_libraries(shard_test PRIVATE linearizability)
# The same tests over a build of the protocol that gives its core away at random between any two steps.
file(GLOB shard_sources CONFIGURE_DEPENDS src/shard/*.cc)
add_executable(shard_yield_test ${shard_sources})
target_link_options(shard_yield_test PRIVATE ${NO_LTO})
target_compile_options(shard_yield_test PRIVATE ${NO_LTO} -O1)
target_compile_definitions(shard_yield_test PRIVATE COBNUT_YIELD_HOOK)
target_compile_options(shard_yield_test PRIVATE -fexceptions -frtti)
target_link_libraries(shard_yield_test PRIVATE keyspace linearizability doctest_main Threads::Threads)
cobnut_precompiled(shard_yield_test)
add_test(NAME shard_yield COMMAND shard_yield_test)
set_tests_properties(shard_yield PROPERTIES TIMEOUT 600 LABELS shared)
add_dependencies(unit_tests linearizability_test shard_yield_test)
add_dependencies(shared_tests shard_yield_test)
cobnut_folder(command command DEPS shard resp metrics rdb)
cobnut_folder(clients clients DEPS command config access)
cobnut_folder(process process DEPS clients loop)
cobnut_folder(executor executor DEPS process)
cobnut_folder(persist persist DEPS executor)
cobnut_folder(replication replication DEPS loop persist)
cobnut_folder(cluster cluster DEPS replication)
target_compile_definitions(cluster_test PRIVATE COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
# The simulator of the whole cluster once more, with 64 slots: see src/cluster/simulator/README.md.
file(GLOB world_sources CONFIGURE_DEPENDS src/cluster/*.cc src/cluster/backups/*.cc src/cluster/ownership/*.cc
     src/cluster/state/*.cc src/cluster/moves/*.cc)
list(FILTER world_sources EXCLUDE REGEX "(_test|_fuzz|_keys|/mover|/server_host|/socket_link)\\.cc$")
file(GLOB world_tests CONFIGURE_DEPENDS src/cluster/simulator/*_test.cc)
list(FILTER world_tests INCLUDE REGEX "/(network|copy|mover|clients|world)[a-z_]*\\.cc$")
add_executable(world_test ${world_sources} ${world_tests})
set_target_properties(world_test PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 16)
target_compile_definitions(world_test PRIVATE COBNUT_SLOTS=64)
target_compile_options(world_test PRIVATE ${NO_LTO} -O2 -Wno-shadow $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
target_link_options(world_test PRIVATE ${NO_LTO})
target_link_libraries(world_test PRIVATE base doctest_main)
add_test(NAME world COMMAND world_test)
set_tests_properties(world PROPERTIES TIMEOUT 600)
add_dependencies(unit_tests world_test)
find_library(LUA liblua5.1.a REQUIRED)
cobnut_folder(script script DEPS executor ${LUA})
find_library(LUA_CJSON liblua5.1-cjson.a REQUIRED)
target_link_libraries(json_fuzz PRIVATE ${LUA_CJSON})  # which our cjson is compared with

# Every family of commands and its tests, in one library and one test program.
file(GLOB_RECURSE command_sources CONFIGURE_DEPENDS src/commands/*.cc)
set(command_tests ${command_sources})
set(command_fuzzes ${command_sources})
list(FILTER command_tests INCLUDE REGEX "_test\\.cc$")
list(FILTER command_fuzzes INCLUDE REGEX "_fuzz\\.cc$")
list(FILTER command_sources EXCLUDE REGEX "(_test|_fuzz|/testing)\\.cc$")
add_library(commands STATIC ${command_sources})
cobnut_precompiled(commands)
cobnut_grouped(commands)
if(SANITIZE MATCHES "undefined")
  # g++ 12 takes no function for a constant then, so it cannot look at the tables of commands (command/well_formed.h).
  target_compile_definitions(commands PRIVATE COBNUT_TABLES_UNCHECKED)
endif()
target_link_libraries(commands PUBLIC executor
                      cluster
                      replication
                      script
                      types_bitmap
                      rdb
                      types_hash
                      types_hyperloglog
                      types_list
                      types_set
                      types_stream
                      types_string
                      types_zset
                      types_geo)
add_library(commands_testing STATIC src/commands/testing.cc)  # the process without sockets of their tests
target_link_libraries(commands_testing PUBLIC commands)
cobnut_tests(commands "${command_tests}" "${command_fuzzes}")
target_link_libraries(commands_test PRIVATE commands_testing replication)
target_link_libraries(restore_fuzz PRIVATE commands_testing)

cobnut_folder(net net DEPS loop cluster)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
cobnut_folder(http http DEPS commands PkgConfig::MICROHTTPD)
file(GLOB console_files CONFIGURE_DEPENDS src/http/console/*)
add_custom_command(OUTPUT console_files.cc DEPENDS ${console_files} src/http/embed.cmake
                   COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_SOURCE_DIR}/src/http/console -DOUTPUT=console_files.cc
                           -P ${CMAKE_SOURCE_DIR}/src/http/embed.cmake)
add_library(console_files STATIC console_files.cc)  # as a part of `http` it would make that wait for `commands`
target_link_libraries(http PRIVATE console_files)
cobnut_folder(server server DEPS net http commands persist replication)

add_executable(cobnut src/server/main.cc)
target_link_libraries(cobnut PRIVATE server)
if(LTO)
  target_link_options(cobnut PRIVATE -flto=2 -O3 ${FALSE_ALARMS})
endif()

# Clients of `make bench`: for hit ratios, for transactions and messages, for BGSAVE under load, for replicas and backups.
foreach(client read_through exchanges steady_writes replica_lag backed_writes)
  add_executable(${client} tools/bench/${client}.cc)
endforeach()

# tests/*_test.cc run the built server over sockets (hiredis): one program, one ctest entry per file.
file(GLOB integration_sources CONFIGURE_DEPENDS tests/*.cc)
list(FILTER integration_sources EXCLUDE REGEX
     "/(doctest_main|fuzz_driver|linearizability|linearizability_test|clock_shift|disk_faults)\\.cc$")
set(integration_tests ${integration_sources})
list(FILTER integration_tests INCLUDE REGEX "_test\\.cc$")
if(integration_tests)
  # Preloaded into a server, to set its clock and to break its disk. That one may be built with a sanitizer, these are not.
  foreach(library clock_shift disk_faults)
    add_library(${library} MODULE tests/${library}.cc)
    target_include_directories(${library} PRIVATE ${CMAKE_SOURCE_DIR})
    target_compile_options(${library} PRIVATE ${NO_LTO} -fno-sanitize=all)
    target_link_options(${library} PRIVATE ${NO_LTO} -fno-sanitize=all)
  endforeach()
  add_executable(integration_test ${integration_sources})
  target_link_options(integration_test PRIVATE ${NO_LTO})
  target_compile_options(integration_test PRIVATE ${NO_LTO} -O1)
  target_compile_options(integration_test PRIVATE -fexceptions -frtti)
  target_compile_definitions(integration_test PRIVATE COBNUT_BINARY="$<TARGET_FILE:cobnut>"
                             COBNUT_CLOCK_LIBRARY="$<TARGET_FILE:clock_shift>"
                             COBNUT_DISK_LIBRARY="$<TARGET_FILE:disk_faults>"
                             COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
  target_include_directories(integration_test PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(integration_test PRIVATE commands_testing persist linearizability doctest_main PkgConfig::HIREDIS)
  target_precompile_headers(integration_test PRIVATE <doctest/doctest.h> ${STANDARD_HEADERS})  # hiredis brings macros
  cobnut_grouped(integration_test)
  add_dependencies(integration_test cobnut clock_shift disk_faults)
  foreach(file ${integration_tests})
    get_filename_component(test ${file} NAME_WE)
    add_test(NAME ${test} COMMAND integration_test --source-file=*/${test}.cc)
    set_tests_properties(${test} PROPERTIES TIMEOUT 900 LABELS integration)
  endforeach()
endif()

include(tools/cmake/suites.cmake)
include(tools/cmake/ci_labels.cmake)
