# The tests in C++ that fit into the time of `make test`, and into that of .ci/run under each sanitizer. The scenarios in
# Python carry such marks themselves.

# The tests get the label, and the target LABEL_tests builds those that need no server.
function(cobnut_label label)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS ${label})
  add_custom_target(${label}_tests)
  foreach(test ${ARGN})
    if(TARGET ${test}_test)
      add_dependencies(${label}_tests ${test}_test)
    elseif(test MATCHES "_fuzz$" AND TARGET ${test})
      add_dependencies(${label}_tests ${test})
    endif()
  endforeach()
endfunction()

set(smoke_units base memory store_protocol resp compression keyspace rdb types_bitmap types_bloom types_hash
    types_hyperloglog types_json types_list types_listpack types_member_table types_set types_stream types_string types_zset)
cobnut_label(smoke ${smoke_units})
add_dependencies(smoke_tests programs preloads)

get_property(fuzz_smokes DIRECTORY PROPERTY TESTS)
list(FILTER fuzz_smokes INCLUDE REGEX "_fuzz$")
set(many_threads log_snapshot_test blocking_test ending_test observe_test pubsub_test own_master_test script_test
    tracking_test transaction_test waiting_test)
set(races atomicity_test starvation_test linearizable_test master_stream_test script_shards_test)
set(tsan_units base shard shard_yield tier)
# The types meet the address sanitizer in their fuzz targets, in differ_briefly and in the suite `types`.
set(asan_units ${fuzz_smokes} acl base memory store_protocol search tier)
cobnut_label(quick_tsan ${tsan_units} ${many_threads} ${races})

# CI compiles the checked server only under the address sanitizer. So the unit tests that link it run there.
set(server_units "")
foreach(folder ${SERVER_FOLDERS})
  if(TARGET ${folder}_test AND NOT folder IN_LIST tsan_units AND NOT folder IN_LIST asan_units)
    list(APPEND server_units ${folder})
  endif()
endforeach()
cobnut_label(quick_asan ${asan_units} ${server_units} commands_random ${many_threads} configuration_test aof_import_test
             kept_logs_test lifecycle_test log_disk_test long_words_test protocol_test random_bytes_test records_test
             resp3_test security_test)
add_dependencies(quick_asan_tests programs preloads note_server)

if(SANITIZE MATCHES "address" AND NOT "$ENV{COBNUT_QUICK_BUILD}" STREQUAL "" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # The sources of these tests get no checks, which shortens the build. The product's libraries keep theirs.
  foreach(test ${server_units} integration)
    target_compile_options(${test}_test PRIVATE -fno-sanitize=undefined --param=asan-instrument-reads=0
                           --param=asan-instrument-writes=0 --param=asan-stack=0 --param=asan-globals=0)
  endforeach()
endif()

# The label `checked` has the tests whose programs CI takes from a sanitizer's build. The target ci_tests builds all others.
set(checked ${tsan_units} ${asan_units} ${server_units})
list(REMOVE_ITEM checked ${smoke_units})
set_property(TEST ${checked} commands_random ${socket_test_names} APPEND PROPERTY LABELS checked)
get_target_property(programs unit_tests MANUALLY_ADDED_DEPENDENCIES)
foreach(test ${checked})
  list(REMOVE_ITEM programs ${test} ${test}_test)
endforeach()
add_custom_target(ci_tests)
add_dependencies(ci_tests programs preloads bench_clients ${programs})

# The longest begin first. ctest knows them by itself only after a run.
set_tests_properties(eviction_test foreign_master_test own_master_test log_start_test log_test memory_test
                     keyspace keyspace_random commands commands_random world PROPERTIES COST 20)
