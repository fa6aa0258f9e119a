# The test programs in C++, the fuzz targets and the clients of the benches.

# Clients of `make bench`: for hit ratios, for transactions and messages, for BGSAVE under load, for replicas, backups,
# maps, stores, the log and the tier.
foreach(client read_through exchanges steady_writes replica_lag backed_writes scan_calls store_misses log_writes
               tier_load tier_disk)
  add_executable(${client} tools/bench/${client}.cc)
endforeach()
target_link_libraries(store_misses PRIVATE PkgConfig::STORE_DRIVERS)
add_executable(cores_model tools/bench/cores_model.cc)  # what more cores than the machine has would gain

# These hold for every target below. -O1 takes a third less time to compile than -O3.
add_compile_options(-O1 -fno-lto)
add_link_options(-fno-lto)

# The bench of several threads without sockets. It is linked like a test, which takes much less time than with LTO.
add_executable(cores tools/bench/cores.cc)
target_compile_options(cores PRIVATE $<$<CONFIG:Release>:-O3>)
target_link_libraries(cores PRIVATE server)

add_custom_target(unit_tests)    # every test program and fuzz smoke that needs no server
add_custom_target(shared_tests)  # those of the folders whose state several threads share

# ---- What tests share

add_library(doctest_main STATIC tests/doctest_main.cc)
target_compile_options(doctest_main PUBLIC -fexceptions -frtti)
target_compile_definitions(doctest_main PUBLIC DOCTEST_CONFIG_SUPER_FAST_ASSERTS)  # an assertion is one call
cobnut_precompile(test <doctest/doctest.h> ${STANDARD_HEADERS})
target_link_libraries(_test_headers PRIVATE doctest_main)

add_library(fuzz_driver STATIC tests/fuzz_driver.cc)

add_library(linearizability STATIC tests/linearizability.cc)
target_include_directories(linearizability PUBLIC tests)
target_compile_options(linearizability PRIVATE $<$<CONFIG:Release>:-O3>)  # it searches long histories

add_library(commands_testing STATIC src/commands/testing.cc)  # a server without sockets
target_link_libraries(commands_testing PUBLIC commands)

# ---- Unit tests and fuzz targets

# cobnut_unit_test(NAME SOURCES files... DEPS libraries...): the program NAME_test, and the test NAME.
function(cobnut_unit_test name)
  cmake_parse_arguments(TEST "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name}_test ${TEST_SOURCES})
  target_link_libraries(${name}_test PRIVATE ${TEST_DEPS} doctest_main)
  add_dependencies(unit_tests ${name}_test)

  if(name STREQUAL "commands")  # nearly all of its files include testing.h
    target_precompile_headers(commands_test PRIVATE <doctest/doctest.h> ${STANDARD_HEADERS} <commands/testing.h>)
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
  if(name MATCHES "^(base|loop|shard|shard_yield|clients|process|executor|persist|replication|store|commands|net|server)$")
    add_dependencies(shared_tests ${name}_test)
    set_tests_properties(${runs} PROPERTIES LABELS shared)
  endif()
endfunction()

function(cobnut_fuzz_target file library)
  get_filename_component(target ${file} NAME_WE)
  add_executable(${target} ${file})
  target_link_libraries(${target} PRIVATE ${library})
  if(COBNUT_LIBFUZZER)
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer)
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  else()
    target_link_libraries(${target} PRIVATE fuzz_driver)
    add_test(NAME ${target} COMMAND ${target} --seconds 1)
    add_dependencies(unit_tests ${target})
  endif()
endfunction()

cobnut_unit_test(linearizability SOURCES tests/linearizability_test.cc DEPS linearizability)

foreach(folder ${FOLDERS})
  get_target_property(tests ${folder} TEST_SOURCES)
  get_target_property(fuzzes ${folder} FUZZ_SOURCES)
  if(tests)
    cobnut_unit_test(${folder} SOURCES ${tests} DEPS ${folder})
    list(APPEND grouped_tests ${folder}_test)
  endif()
  foreach(file ${fuzzes})
    cobnut_fuzz_target(${file} ${folder})
  endforeach()
endforeach()

target_compile_definitions(config_test PRIVATE COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
target_compile_definitions(cluster_test PRIVATE COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
target_link_libraries(shard_test PRIVATE linearizability)
target_link_libraries(commands_test PRIVATE commands_testing)
target_link_libraries(restore_fuzz PRIVATE commands_testing)
target_link_libraries(json_fuzz PRIVATE ${LUA_CJSON})  # which our cjson is compared with

# The tests of `shard` once more, over a build of the protocol that gives its core away at random between any two steps.
file(GLOB shard_sources CONFIGURE_DEPENDS src/shard/*.cc)
cobnut_unit_test(shard_yield SOURCES ${shard_sources} DEPS keyspace linearizability)
target_compile_definitions(shard_yield_test PRIVATE COBNUT_YIELD_HOOK)

# The simulator of the whole cluster once more, with 64 slots: see src/cluster/simulator/README.md.
file(GLOB world_sources CONFIGURE_DEPENDS src/cluster/*.cc src/cluster/backups/*.cc src/cluster/ownership/*.cc
     src/cluster/state/*.cc src/cluster/moves/*.cc)
list(FILTER world_sources EXCLUDE REGEX "(_test|_fuzz|_keys|/mover|/server_host|/socket_link)\\.cc$")
file(GLOB world_tests CONFIGURE_DEPENDS src/cluster/simulator/*_test.cc)
list(FILTER world_tests INCLUDE REGEX "/(network|copy|mover|database|writer|clients|world)[a-z_]*\\.cc$")
cobnut_unit_test(world SOURCES ${world_sources} ${world_tests} DEPS base)
set_target_properties(world_test PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 16)
target_compile_definitions(world_test PRIVATE COBNUT_SLOTS=64)
target_compile_options(world_test PRIVATE -O2 ${UNITY_WARNINGS})

# ---- Tests over sockets

# Preloaded into a server, to set its clock and to break its disk. That one may be built with a sanitizer, these are not.
foreach(library clock_shift disk_faults tier_faults)
  add_library(${library} MODULE tests/${library}.cc)
  target_include_directories(${library} PRIVATE ${CMAKE_SOURCE_DIR})
  target_compile_options(${library} PRIVATE -fno-sanitize=all)
  target_link_options(${library} PRIVATE -fno-sanitize=all)
endforeach()

# The server with a fourth kind of side data, for the suite `compaction`.
add_executable(note_server tests/compaction/note_server.cc)
target_link_libraries(note_server PRIVATE server)

# tests/*_test.cc run the built server over sockets (hiredis): one program, one ctest entry per file.
file(GLOB integration_sources CONFIGURE_DEPENDS tests/*.cc)
list(FILTER integration_sources EXCLUDE REGEX
     "/(doctest_main|fuzz_driver|linearizability|linearizability_test|clock_shift|disk_faults|tier_faults)\\.cc$")
add_executable(integration_test ${integration_sources})
target_compile_definitions(integration_test PRIVATE COBNUT_BINARY="$<TARGET_FILE:cobnut>"
                           COBNUT_CLOCK_LIBRARY="$<TARGET_FILE:clock_shift>"
                           COBNUT_DISK_LIBRARY="$<TARGET_FILE:disk_faults>"
                           COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
target_include_directories(integration_test PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(integration_test PRIVATE commands_testing persist linearizability doctest_main PkgConfig::HIREDIS)
target_precompile_headers(integration_test PRIVATE <doctest/doctest.h> ${STANDARD_HEADERS})  # hiredis brings macros
add_dependencies(integration_test cobnut clock_shift disk_faults tier_faults note_server)

list(FILTER integration_sources INCLUDE REGEX "_test\\.cc$")
foreach(file ${integration_sources})
  get_filename_component(test ${file} NAME_WE)
  add_test(NAME ${test} COMMAND integration_test --source-file=*/${test}.cc)
  set_tests_properties(${test} PROPERTIES TIMEOUT 900 LABELS integration)
endforeach()

cobnut_unity(12 ${grouped_tests} integration_test)

# ---- The build's own tools

add_test(NAME build_tools COMMAND ${CMAKE_SOURCE_DIR}/tests/build_test.py)
set_tests_properties(build_tools PROPERTIES LABELS install)
