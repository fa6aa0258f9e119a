# Cobnut: one static library per folder of src/, in the order of the layers (src/LAYERS.md).
# A folder is compiled from whatever .cc files it holds: X_test.cc goes to the folder's test program,
# X_fuzz.cc is a fuzz target of its own, all else to the library.
cmake_minimum_required(VERSION 3.25)
project(cobnut CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
include(tools/cmake/compiler.cmake)
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl>=3)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)

include_directories(${CMAKE_SOURCE_DIR}/src)
enable_testing()

include(tools/cmake/folders.cmake)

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
cobnut_folder(command command DEPS shard resp metrics rdb)
cobnut_folder(clients clients DEPS command config access)
cobnut_folder(process process DEPS clients loop)
cobnut_folder(executor executor DEPS process)
cobnut_folder(persist persist DEPS executor)
cobnut_folder(replication replication DEPS loop persist)
cobnut_folder(cluster cluster DEPS replication)
find_library(LUA liblua5.1.a REQUIRED)
cobnut_folder(script script DEPS executor ${LUA})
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

include(tools/cmake/tests.cmake)
include(tools/cmake/suites.cmake)
include(tools/cmake/ci_labels.cmake)
