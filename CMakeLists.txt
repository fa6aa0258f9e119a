# Cobnut's two programs and their tests. tools/README.md describes the builds.
# A folder of src/ is compiled from whatever .cc files it holds: X_test.cc goes to the folder's test program,
# X_fuzz.cc is a fuzz target of its own, and all else is the product.
cmake_minimum_required(VERSION 4.4)
if(DEV AND NOT DEFINED ENV{CXX})  # clang compiles single files much faster than g++
  find_program(CMAKE_CXX_COMPILER NAMES clang++-22 c++)
endif()
project(cobnut CXX)

option(BUILD_TESTING "build the tests and the clients of the benches too" ON)
option(UNITY "compile files in groups" ON)
option(DEV "the build of `make dev`, for the build type Debug" OFF)
option(WERROR "fail on a warning" OFF)
option(COBNUT_LIBFUZZER "build the fuzz targets with clang's libFuzzer instead of the smoke driver" OFF)
set(SANITIZE "" CACHE STRING "address | undefined | address,undefined | thread | empty")

include_directories(src ${CMAKE_SOURCE_DIR})
include(tools/cmake/compiler.cmake)
include(tools/cmake/unity.cmake)
include(tools/cmake/libraries.cmake)
if(DEV)
  include(tools/cmake/dev.cmake)
endif()

# The layers of src/LAYERS.md in three parts: what both programs use, the keys and values, and the rest of the server.
file(GLOB types CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/src src/types/*)
set(BASE_FOLDERS base memory store_protocol resp)
set(DATA_FOLDERS compression tier keyspace ${types} rdb)
set(SERVER_FOLDERS io config metrics acl shard search command_api peer clients server_state executor net persist
    replication settings store cluster archive search_service script commands http sentinel cli main)
cobnut_product_files(BASE_FILES ${BASE_FOLDERS})
cobnut_product_files(DATA_FILES ${DATA_FOLDERS})
cobnut_product_files(SERVER_FILES ${SERVER_FOLDERS})
cobnut_product_files(STORE_PROGRAM_FILES store_program)

file(GLOB console_files CONFIGURE_DEPENDS src/http/console/*)
add_custom_command(OUTPUT console_files.cc DEPENDS ${console_files} src/http/embed.cmake
                   COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_SOURCE_DIR}/src/http/console -DOUTPUT=console_files.cc
                           -P ${CMAKE_SOURCE_DIR}/src/http/embed.cmake)
add_library(console_files STATIC console_files.cc)

add_executable(cobnut src/main/main.cc)
add_executable(cobnut-store src/store_program/main.cc)
add_custom_target(programs)  # the server starts the cobnut-store in its own directory
add_dependencies(programs cobnut cobnut-store)

if(CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT SANITIZE)
  include(tools/cmake/release.cmake)
else()
  target_link_libraries(cobnut PRIVATE server)
  target_link_libraries(cobnut-store PRIVATE store_program base)
  add_dependencies(cobnut cobnut-store)
endif()

# Ninja compiles this after the server's files. It then uses the cores that are idle while the server is linked.
cobnut_part(store_program STATIC ${STORE_PROGRAM_FILES})
if(NOT DEV)
  target_compile_options(store_program PRIVATE -O1 ${WITHOUT_SLOW_PASSES})  # it mostly waits for a database
endif()
target_link_libraries(store_program INTERFACE store_libraries)

if(BUILD_TESTING)
  include(tools/cmake/benches.cmake)
endif()

if(RELEASE_SERVER)  # only tests use the targets below, so these get DEBUG_ASSERT
  add_compile_options(-O1 -UNDEBUG)
endif()
cobnut_part(base STATIC ${BASE_FILES})
cobnut_part(data STATIC ${DATA_FILES})
cobnut_part(server STATIC ${SERVER_FILES})
target_link_libraries(base INTERFACE base_libraries)
target_link_libraries(data INTERFACE base server_libraries)
target_link_libraries(server INTERFACE data console_files)

if(BUILD_TESTING AND DEV)
  include(tools/cmake/test_support.cmake)
  include(tools/cmake/dev_tests.cmake)
elseif(BUILD_TESTING)
  enable_testing()
  cobnut_use_fast_linker()
  include(tools/cmake/test_support.cmake)
  include(tools/cmake/tests.cmake)
  include(tools/cmake/suites.cmake)
  include(tools/cmake/labels.cmake)
  if(X86_SERVER)
    include(tools/arm64/emulation.cmake)
  endif()
endif()
cobnut_make_groups()
