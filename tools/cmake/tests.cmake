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

target_compile_definitions(config_test PRIVATE COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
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
find_library(LUA_CJSON liblua5.1-cjson.a REQUIRED)
target_link_libraries(json_fuzz PRIVATE ${LUA_CJSON})  # which our cjson is compared with

add_library(commands_testing STATIC src/commands/testing.cc)  # the process without sockets of their tests
target_link_libraries(commands_testing PUBLIC commands)
cobnut_tests(commands "${command_tests}" "${command_fuzzes}")
target_link_libraries(commands_test PRIVATE commands_testing replication)
target_link_libraries(restore_fuzz PRIVATE commands_testing)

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
