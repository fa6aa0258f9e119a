# The test programs in C++, and the fuzz targets.

add_custom_target(unit_tests)    # every test program and fuzz smoke that needs no server
add_custom_target(shared_tests)  # those of the folders whose state several threads share
add_custom_target(server_tests)  # what the tests over sockets need
add_custom_target(all_tests)     # all that ctest needs
add_dependencies(server_tests programs preloads note_server)
add_dependencies(all_tests unit_tests server_tests)

set(QUICK_TO_COMPILE -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)  # for tests whose time is spent in the product

cobnut_precompile(fuzz ${STANDARD_HEADERS})

# ---- Unit tests and fuzz targets

# cobnut_unit_test(NAME SOURCES files... DEPS libraries...): the program NAME_test, and the test NAME.
function(cobnut_unit_test name)
  cmake_parse_arguments(TEST "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name}_test)
  cobnut_sources(${name}_test ${TEST_SOURCES})
  target_link_libraries(${name}_test PRIVATE ${TEST_DEPS} doctest_main Threads::Threads)
  add_dependencies(unit_tests ${name}_test)
  if(NOT name MATCHES "^(keyspace|cluster|world|linearizability)$")  # these spend long in their own code
    target_compile_options(${name}_test PRIVATE ${QUICK_TO_COMPILE})
  endif()

  if(name STREQUAL "commands")  # nearly all of its files include testing.h
    target_precompile_headers(commands_test PRIVATE <doctest/doctest.h> ${STANDARD_HEADERS} <commands/testing/test_server.h>)
  elseif(NOT name STREQUAL "world")  # that has other flags
    target_precompile_headers(${name}_test REUSE_FROM _test_headers)
  endif()

  set(runs ${name})
  if(name MATCHES "^(commands|keyspace)$")  # in one run, each takes more than 4 minutes under a sanitizer
    add_test(NAME ${name} COMMAND ${name}_test --test-case-exclude=*random*)
    add_test(NAME ${name}_random COMMAND ${name}_test --test-case=*random*)
    list(APPEND runs ${name}_random)
  else()
    add_test(NAME ${name} COMMAND ${name}_test)
  endif()
  set_tests_properties(${runs} PROPERTIES TIMEOUT 600)
  if(name MATCHES "^(base|io|shard|shard_yield|clients|server_state|executor|persist|replication|store|commands|net|main)$")
    add_dependencies(shared_tests ${name}_test)
    set_tests_properties(${runs} PROPERTIES LABELS shared)
  endif()
endfunction()

function(cobnut_fuzz_target file)  # its libraries follow
  get_filename_component(target ${file} NAME_WE)
  add_executable(${target} ${file})
  target_link_libraries(${target} PRIVATE ${ARGN})
  if(COBNUT_LIBFUZZER)
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer)
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  else()
    target_link_libraries(${target} PRIVATE fuzz_driver)
    target_compile_options(${target} PRIVATE ${QUICK_TO_COMPILE})
    target_precompile_headers(${target} REUSE_FROM _fuzz_headers)
    add_test(NAME ${target} COMMAND ${target} --seconds 1)
    add_dependencies(unit_tests ${target})
  endif()
endfunction()

# A test that needs an absent library cannot be built. It fails in its place, so that `make check` loses none silently.
function(cobnut_lacking test library)
  add_test(NAME ${test} COMMAND sh -c "echo '${test} needs ${library}: see tools/setup check'; false")
endfunction()

cobnut_glob(simulator tests/simulator/*.cc)

# cobnut_folder_tests(FOLDERS folders... DEPS libraries...). The test of types/hash is called types_hash.
function(cobnut_folder_tests)
  cmake_parse_arguments(PART "" "" "FOLDERS;DEPS" ${ARGN})
  foreach(folder ${PART_FOLDERS})
    cobnut_files(tests *_test.cc ${folder})
    if(folder STREQUAL "cluster")
      list(APPEND tests ${simulator})
    endif()
    if(tests)
      string(REPLACE / _ name ${folder})
      cobnut_unit_test(${name} SOURCES ${tests} DEPS ${PART_DEPS})
    endif()
  endforeach()
  cobnut_files(fuzzes *_fuzz.cc ${PART_FOLDERS})
  list(REMOVE_ITEM fuzzes src/script/json_fuzz.cc)
  foreach(file ${fuzzes})
    cobnut_fuzz_target(${file} ${PART_DEPS})
  endforeach()
endfunction()

cobnut_folder_tests(FOLDERS ${BASE_FOLDERS} DEPS base)
cobnut_folder_tests(FOLDERS ${DATA_FOLDERS} DEPS data)
cobnut_folder_tests(FOLDERS ${SERVER_FOLDERS} DEPS server)
cobnut_folder_tests(FOLDERS store_program DEPS store_program base)
cobnut_unit_test(linearizability SOURCES tests/support/linearizability_test.cc DEPS linearizability)

if(TARGET lua_cjson)  # which our cjson is compared with
  cobnut_fuzz_target(src/script/json_fuzz.cc server lua_cjson)
else()
  cobnut_lacking(json_fuzz lua-cjson)
endif()

target_compile_definitions(config_test PRIVATE COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
target_compile_definitions(cluster_test PRIVATE COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
target_link_libraries(shard_test PRIVATE linearizability)
target_link_libraries(commands_test PRIVATE commands_replay)
target_link_libraries(restore_fuzz PRIVATE commands_testing)

# The tests of `shard` once more, over a build of the protocol that gives its core away at random between any two steps.
cobnut_files(shard_sources *.cc shard)
cobnut_unit_test(shard_yield SOURCES ${shard_sources} DEPS data linearizability)
target_compile_definitions(shard_yield_test PRIVATE COBNUT_YIELD_HOOK)

# The simulator of the whole cluster once more, with 64 slots: see tests/simulator/README.md.
cobnut_product_files(world_sources cluster)
list(FILTER world_sources EXCLUDE REGEX "/(key_migration|runtime)/|(_keys|/slot_migrator|/server_host)\\.cc$")
list(FILTER simulator INCLUDE REGEX "/(network.*|copy.*|migrator|database|writer|clients|(group_)?world.*)\\.cc$")
cobnut_unit_test(world SOURCES ${world_sources} ${simulator} DEPS base)
target_compile_definitions(world_test PRIVATE COBNUT_SLOTS=64)
target_compile_options(world_test PRIVATE -O2 -Wno-free-nonheap-object)  # a false alarm of g++ 16 about a vector

# ---- Tests over sockets

# The server with DEBUG_ASSERT, for a run of any suite by hand. It is much faster than one under a sanitizer.
add_executable(cobnut-checked EXCLUDE_FROM_ALL src/main/main.cc)
target_link_libraries(cobnut-checked PRIVATE server)

# tests/*/*_test.cc run the built server over sockets: one program, one ctest entry per file.
if(TARGET hiredis)
  add_executable(integration_test)
  cobnut_sources(integration_test ${socket_support} ${socket_tests})
  target_compile_definitions(integration_test PRIVATE ${SOCKET_TEST_DEFINITIONS})
  target_link_libraries(integration_test PRIVATE commands_testing linearizability doctest_main hiredis)
  target_compile_options(integration_test PRIVATE ${QUICK_TO_COMPILE})
  target_precompile_headers(integration_test REUSE_FROM _test_headers)
  add_dependencies(integration_test programs preloads note_server)
  add_dependencies(server_tests integration_test)
endif()
foreach(file ${socket_tests})
  get_filename_component(test ${file} NAME_WE)
  if(TARGET hiredis)
    add_test(NAME ${test} COMMAND integration_test --source-file=*/${test}.cc)
  else()
    cobnut_lacking(${test} hiredis)
  endif()
  set_tests_properties(${test} PROPERTIES TIMEOUT 900 LABELS "integration;sockets")
  list(APPEND socket_test_names ${test})
endforeach()

# ---- The build's own tools

add_test(NAME build_tools COMMAND ${CMAKE_SOURCE_DIR}/tests/packaging/build_test.py)
set_tests_properties(build_tools PROPERTIES LABELS install)
