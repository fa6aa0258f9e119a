# What `make arm64` runs under qemu: the tests with the label `emulated`. X86_SERVER is a Cobnut for this machine.

# Without binfmt_misc the kernel starts no program for arm64. So the tests start scripts that call qemu.
set(emulated ${CMAKE_BINARY_DIR}/emulated)
function(cobnut_wrapper script program)
  list(JOIN CMAKE_CROSSCOMPILING_EMULATOR "' '" qemu)
  file(GENERATE OUTPUT ${script} CONTENT "#!/bin/sh\nexec '${qemu}' '${program}' \"$@\"\n"
       FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
endfunction()
# The server starts the cobnut-store in its own directory. So a copy of it runs, which has a script beside it.
add_custom_command(OUTPUT ${emulated}/copy/cobnut DEPENDS cobnut
                   COMMAND ${CMAKE_COMMAND} -E copy $<TARGET_FILE:cobnut> ${emulated}/copy/cobnut)
add_custom_target(emulated_server ALL DEPENDS ${emulated}/copy/cobnut)
cobnut_wrapper(${emulated}/cobnut ${emulated}/copy/cobnut)
cobnut_wrapper(${emulated}/cobnut-store $<TARGET_FILE:cobnut-store>)
cobnut_wrapper(${emulated}/copy/cobnut-store $<TARGET_FILE:cobnut-store>)

# The unit tests, the fuzz targets, and the tests over sockets in C++.
get_property(all_tests DIRECTORY PROPERTY TESTS)
foreach(test ${all_tests})
  string(REGEX REPLACE "_random$" "" folder ${test})
  if(TARGET ${folder}_test OR test MATCHES "_(fuzz|test)$")
    list(APPEND chosen ${test})
  endif()
endforeach()
list(REMOVE_ITEM chosen world)  # the simulation of whole clusters has no threads and no intrinsics, and takes longest

add_test(NAME arm64_beside_x86 COMMAND ${suite} arm64 --other ${X86_SERVER} --build ${CMAKE_BINARY_DIR})
add_test(NAME arm64_replicas COMMAND ${suite} replicas rounds --master cobnut ${X86_SERVER} --replica ${X86_SERVER} cobnut
         --rounds 4 --seconds 2 --seed 1)
add_test(NAME arm64_store_program COMMAND ${suite} store_program --binary ${emulated}/cobnut)
# Not strings and hashes: their INCRBYFLOAT has more digits than that of the valkey-server for x86-64.
add_test(NAME arm64_differ COMMAND python3 -m tests.differ --binary ${emulated}/cobnut --count 20000
         --types set,stream,list,zset,geo,bitmap,hll WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
list(APPEND chosen arm64_beside_x86 arm64_replicas arm64_store_program arm64_differ)

foreach(page_bytes 16384 65536)
  add_test(NAME base_${page_bytes} COMMAND base_test)
  # This case reads the resident memory. qemu counts its own tables too, and still reports pages of 4 KB.
  add_test(NAME memory_${page_bytes} COMMAND memory_test "-tce=a reservation counts before*")
  add_test(NAME files_${page_bytes} COMMAND ${suite} arm64 logs dumps --other ${X86_SERVER})
  set_tests_properties(base_${page_bytes} memory_${page_bytes} files_${page_bytes} PROPERTIES
                       ENVIRONMENT QEMU_PAGESIZE=${page_bytes})
  list(APPEND chosen base_${page_bytes} memory_${page_bytes} files_${page_bytes})
endforeach()

set_property(TEST ${chosen} APPEND PROPERTY LABELS emulated)
set_property(TEST ${chosen} APPEND PROPERTY ENVIRONMENT COBNUT_TEST_LEFT_OUT=${CMAKE_CURRENT_LIST_DIR}/left_out.txt)
set_property(TEST ${chosen} PROPERTY TIMEOUT 3600)
