# How a target gets its sources.
#
# The unity build compiles the files of a target in groups. The compiler then parses their headers and instantiates
# their templates once for each group. That shortens a build from nothing, and lengthens one after a small change.

find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)

# cobnut_files(VARIABLE PATTERN folders...): the files below these folders of src/, in the order of the folders.
function(cobnut_files variable pattern)
  set(files "")
  foreach(folder ${ARGN})
    file(GLOB_RECURSE found CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} src/${folder}/${pattern})
    list(APPEND files ${found})
  endforeach()
  set(${variable} ${files} PARENT_SCOPE)
endfunction()

# cobnut_product_files(VARIABLE folders...): the same for the sources that are neither tests nor a main().
function(cobnut_product_files variable)
  cobnut_files(files *.cc ${ARGN})
  list(FILTER files EXCLUDE REGEX "(_test|_fuzz|/main|/testing/.*)\\.cc$")
  set(${variable} ${files} PARENT_SCOPE)
endfunction()

# cobnut_sources(TARGET files...), with paths from the root. The target gets them in cobnut_make_groups().
function(cobnut_sources target)
  if(UNITY)
    list(JOIN ARGN "," files)
    set_property(GLOBAL APPEND PROPERTY UNGROUPED ${target}=${files})
    # These warnings are false alarms in a group.
    target_compile_options(${target} PRIVATE -Wno-shadow $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  else()
    target_sources(${target} PRIVATE ${ARGN})
  endif()
endfunction()

function(cobnut_make_groups)
  if(NOT UNITY)
    return()
  endif()
  # The groups depend on the names that the files define. So every change makes them again: a directory that has been
  # built before gets the same groups as a new one.
  file(GLOB_RECURSE grouped_by src/*.cc src/*.h tests/*.cc tests/*.h)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${grouped_by} tools/lint/groups.py)
  get_property(targets GLOBAL PROPERTY UNGROUPED)
  execute_process(COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tools/lint/groups.py ${CMAKE_BINARY_DIR}/Unity ${targets}
                  OUTPUT_VARIABLE units COMMAND_ERROR_IS_FATAL ANY)
  foreach(unit ${units})
    get_filename_component(target ${unit} NAME_WE)
    target_sources(${target} PRIVATE ${unit})
  endforeach()
endfunction()

# Precompiled headers pay where the units are many and small. Every header still includes what it uses: `make lint`
# compiles it without them.
set(STANDARD_HEADERS <algorithm> <array> <atomic> <bit> <chrono> <cstdint> <cstring> <deque> <functional> <map> <memory>
    <mutex> <optional> <set> <span> <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector>)

# cobnut_precompile(NAME headers...): the target _NAME_headers, which has nothing else to build, so nobody waits for more.
# The underscore is there because CMake may want the owner of precompiled headers to come before its users by name.
function(cobnut_precompile name)
  file(CONFIGURE OUTPUT empty.cc CONTENT "")
  add_library(_${name}_headers OBJECT ${CMAKE_BINARY_DIR}/empty.cc)
  target_link_libraries(_${name}_headers PRIVATE Threads::Threads)  # its flags must be those of its users
  target_precompile_headers(_${name}_headers PRIVATE ${ARGN})
endfunction()

# cobnut_part(NAME STATIC|OBJECT files...): a library of the product's files. It is built if something needs it.
function(cobnut_part name kind)
  add_library(${name} ${kind} EXCLUDE_FROM_ALL)
  cobnut_sources(${name} ${ARGN})
  if(NOT UNITY)
    target_precompile_headers(${name} PRIVATE ${STANDARD_HEADERS})
  endif()
endfunction()
