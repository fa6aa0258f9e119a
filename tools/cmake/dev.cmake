# The build of `make dev`: every file is compiled alone, without optimisation, and with DEBUG_ASSERT.
# An edit does not run CMake again. Only a new or deleted file does.

set(UNITY OFF)

# The debug information stays in a .dwo file beside each object, so the linker does not copy gigabytes of it.
add_compile_options(-gsplit-dwarf -ggnu-pubnames)
add_compile_options($<$<CXX_COMPILER_ID:Clang>:-fstandalone-debug>)  # without it, gdb cannot print a std::string

cobnut_use_fast_linker()
# Thin archives only name their objects. mold needs no index of their symbols either.
set(archive_options qcT)
if(HAS_mold)
  set(archive_options qcTS)
endif()
set(CMAKE_CXX_ARCHIVE_CREATE "<CMAKE_AR> ${archive_options} <TARGET> <OBJECTS>")
set(CMAKE_CXX_ARCHIVE_FINISH "")
if(HAS_mold OR HAS_gold)  # without the index, gdb reads every .dwo file when it starts
  add_link_options(LINKER:--gdb-index)
endif()

# Each source gets the first of these that it includes anyway, or else only the standard headers. So an edit of a header
# compiles no source that does not include it.
set(PRECOMPILED server_state/server.h command_api/command.h keyspace/keyspace.h cluster/bus_step.h store_program/driver.h
    config/options.h keyspace/values/collection.h search/query/parse.h search/segment/segment.h)
set(common_headers ${STANDARD_HEADERS} <unordered_set>)
list(REMOVE_ITEM common_headers <chrono> <thread> <variant>)
cobnut_precompile(standard ${common_headers})
foreach(header ${PRECOMPILED})
  get_filename_component(name ${header} NAME_WE)
  cobnut_precompile(${name} ${common_headers} <${header}>)
endforeach()

# Replaces the function of unity.cmake. The library gets its objects from one target for each precompiled header.
function(cobnut_part name kind)
  add_library(${name} ${kind} EXCLUDE_FROM_ALL)
  list(JOIN PRECOMPILED "," headers)
  execute_process(COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/largest_header.py ${headers} ${ARGN}
                  OUTPUT_VARIABLE pairs COMMAND_ERROR_IS_FATAL ANY)
  foreach(header ${PRECOMPILED} "")
    set(sources ${pairs})
    list(FILTER sources INCLUDE REGEX "^${header}=")
    list(TRANSFORM sources REPLACE "^.*=" "")
    if(NOT sources)
      continue()
    endif()
    set(precompiled standard)
    if(header)
      get_filename_component(precompiled ${header} NAME_WE)
    endif()
    set(objects ${name}_with_${precompiled})
    add_library(${objects} OBJECT EXCLUDE_FROM_ALL ${sources})
    target_link_libraries(${objects} PRIVATE Threads::Threads)
    target_precompile_headers(${objects} REUSE_FROM _${precompiled}_headers)
    target_sources(${name} PRIVATE $<TARGET_OBJECTS:${objects}>)
  endforeach()
endfunction()
