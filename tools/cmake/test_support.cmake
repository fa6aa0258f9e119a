# The libraries and programs that tests use, in `make dev` and in all other builds.

function(cobnut_glob variable)  # the patterns follow
  file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${ARGN})
  set(${variable} ${files} PARENT_SCOPE)
endfunction()

add_library(doctest_main STATIC tests/support/doctest_main.cc)
target_compile_options(doctest_main PUBLIC -fexceptions -frtti)
target_compile_definitions(doctest_main PUBLIC DOCTEST_CONFIG_SUPER_FAST_ASSERTS)  # an assertion is one call

add_library(fuzz_driver STATIC tests/support/fuzz_driver.cc)

cobnut_precompile(test <doctest/doctest.h> ${STANDARD_HEADERS})
target_link_libraries(_test_headers PRIVATE doctest_main)

add_library(linearizability STATIC tests/support/linearizability.cc)
target_compile_options(linearizability PRIVATE $<$<CONFIG:Release>:-O3>)  # it searches long histories

add_library(commands_testing STATIC src/commands/testing/test_server.cc)  # a server without sockets
target_link_libraries(commands_testing PUBLIC server)
add_library(commands_replay STATIC EXCLUDE_FROM_ALL src/commands/testing/test_replay.cc)
target_link_libraries(commands_replay PUBLIC commands_testing doctest_main)

# ---- For tests over sockets

# Preloaded into a server, to set its clock and to break its disk. That one may be built with a sanitizer, these are not.
add_custom_target(preloads)
foreach(library clock_shift disk_faults tier_faults)
  add_library(${library} MODULE tests/support/preload/${library}.cc)
  target_compile_options(${library} PRIVATE -fno-sanitize=all)
  target_link_options(${library} PRIVATE -fno-sanitize=all)
  target_link_libraries(${library} PRIVATE Threads::Threads ${CMAKE_DL_LIBS})
  add_dependencies(preloads ${library})
endforeach()
target_compile_options(disk_faults PRIVATE -U_FORTIFY_SOURCE)  # with it, <fcntl.h> would define open()

# The server with a fourth kind of side data, for the suite `compaction`.
add_executable(note_server tests/persistence/compaction/note_server.cc)
target_link_libraries(note_server PRIVATE server)

cobnut_glob(socket_tests tests/*/*_test.cc)
list(FILTER socket_tests EXCLUDE REGEX "^tests/(simulator|support)/")
cobnut_glob(socket_support tests/support/*.cc)
list(FILTER socket_support EXCLUDE REGEX "/(doctest_main|fuzz_driver|linearizability)")
set(SOCKET_TEST_DEFINITIONS COBNUT_BINARY="$<TARGET_FILE:cobnut>" COBNUT_CLOCK_LIBRARY="$<TARGET_FILE:clock_shift>"
    COBNUT_DISK_LIBRARY="$<TARGET_FILE:disk_faults>" COBNUT_SOURCES="${CMAKE_SOURCE_DIR}")
