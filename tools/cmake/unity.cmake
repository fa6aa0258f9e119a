# The unity build compiles the files of a target in groups. The compiler then parses their headers and instantiates
# their templates once for each group. That shortens a build from nothing, and lengthens one after a small change.

set(UNITY_WARNINGS -Wno-shadow $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)  # false alarms in a group

if(UNITY)
  find_program(PYTHON python3 REQUIRED)
  # The groups depend on the names that the files define. So every change makes them again: a directory that has been
  # built before gets the same groups as a new one.
  file(GLOB_RECURSE grouped_by src/*.cc src/*.h tests/*.cc tests/*.h)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${grouped_by} tools/lint/groups.py)
endif()

# cobnut_unity(FILES_MAX targets...): each target is compiled in groups of at most FILES_MAX files.
function(cobnut_unity files_max)
  if(NOT UNITY)
    return()
  endif()
  foreach(target ${ARGN})
    get_target_property(sources ${target} SOURCES)
    list(APPEND all_sources ${sources})
    list(JOIN sources "," joined)
    list(APPEND arguments ${joined})
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
    target_compile_options(${target} PRIVATE ${UNITY_WARNINGS})
  endforeach()
  execute_process(COMMAND ${PYTHON} ${CMAKE_SOURCE_DIR}/tools/lint/groups.py ${files_max} ${arguments}
                  OUTPUT_VARIABLE groups OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  foreach(source group IN ZIP_LISTS all_sources groups)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP group_${group})
  endforeach()
endfunction()
