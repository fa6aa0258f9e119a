# The tests in Python.
set(suite ${CMAKE_SOURCE_DIR}/tests/run)
if(SANITIZE)
  set(sanitized --sanitized)
endif()

# tests/run lists the entries of the suites. ctest asks it at each start, so a changed suite needs no new build.
file(GENERATE OUTPUT suite_entries.cmake CONTENT "
execute_process(COMMAND [==[${suite}]==] --ctest ${sanitized}
                        --binary [==[$<TARGET_FILE:cobnut>]==] --libraries [==[${CMAKE_BINARY_DIR}]==]
                OUTPUT_VARIABLE entries COMMAND_ERROR_IS_FATAL ANY)
cmake_language(EVAL CODE \"\${entries}\")
")
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_BINARY_DIR}/suite_entries.cmake)

function(cobnut_script_test name labels)  # the command follows
  add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS "${labels}")
endfunction()

# These send the same random commands to valkey-server and to Cobnut.
set(differ python3 -m tests.differ --binary $<TARGET_FILE:cobnut>)
set(all_types --types string,key,hash,set,stream,list,zset,geo,bitmap,hll)
cobnut_script_test(differ integration ${differ} --count 38000 ${all_types})
cobnut_script_test(differ_briefly "integration;quick_asan" ${differ} --count 12000 --seed 2 ${all_types})
cobnut_script_test(differ_with_compression integration
                   ${differ} --compression --count 20000 --resp 2 --types string,key,bitmap,hll)
cobnut_script_test(differ_with_compressed_blocks integration
                   ${differ} --compression --compress-all --count 20000 --resp 2 --types list,stream)
cobnut_script_test(differ_with_layouts integration ${differ} --layouts --count 20000 --resp 2 --types hash,key)
cobnut_script_test(differ_with_tier integration
                   env COBNUT_TEST_TIER=always ${differ} --count 20000 --resp 2 --types string,key,hash,bitmap,hll)
set_tests_properties(differ PROPERTIES COST 20)

# These test the tools.
cobnut_script_test(suite_runner "" python3 -m tests.harness.runner_test)
cobnut_script_test(suite_catalogue "" python3 -m tests.harness.suites_test)
cobnut_script_test(release_verdict "" python3 -m tests.releases.run_test)
cobnut_script_test(compat_results "" env PYTHONPATH=. python3 redis-compat/module_results_test.py)
cobnut_script_test(request_grammar "" python3 -m tests.differ.grammar_test)
cobnut_script_test(bench_pages "" python3 -m tools.bench.pages_test)
cobnut_script_test(bench_commands integration python3 -m tools.bench.commands_test $<TARGET_FILE:cobnut>)
cobnut_script_test(bench_traces integration
                   python3 -m tools.bench.traces_test $<TARGET_FILE:cobnut> $<TARGET_FILE_DIR:replay>)
add_dependencies(server_tests replay cache_models)

# Generated text is checked in. These fail if it is stale: `make docs` writes it again.
cobnut_script_test(docs_fresh integration ${CMAKE_SOURCE_DIR}/tools/docs --check $<TARGET_FILE:cobnut>)
cobnut_script_test(kubernetes_yaml_fresh "" ${CMAKE_SOURCE_DIR}/tools/kubernetes_yaml --check)
