# Finds the libraries. If some are missing, one error names them all.

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
set(missing "")

# cobnut_modules(NAME modules...): the target PkgConfig::NAME.
macro(cobnut_modules name)
  pkg_check_modules(${name} QUIET IMPORTED_TARGET ${ARGN})
  if(NOT ${name}_FOUND)
    foreach(module ${ARGN})
      execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --exists ${module} RESULT_VARIABLE lacks)
      if(lacks)
        string(APPEND missing "\n  ${module}, by pkg-config")
      endif()
    endforeach()
  endif()
endmacro()

# cobnut_library(NAME FILE): the path of the library in the variable NAME.
macro(cobnut_library name file)
  find_library(${name} ${file})
  if(NOT ${name})
    string(APPEND missing "\n  the library ${file}")
  endif()
endmacro()

# cobnut_headers(headers...), as the sources include them.
macro(cobnut_headers)
  foreach(header ${ARGN})
    string(MAKE_C_IDENTIFIER "DIRECTORY_OF_${header}" directory)
    find_path(${directory} ${header})
    if(${directory})
      include_directories(SYSTEM ${${directory}})
    else()
      string(APPEND missing "\n  the header ${header}")
    endif()
  endforeach()
endmacro()

# cobnut_compiler_file(NAME FILE): the path of a file that comes with g++, in the variable NAME.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
get_filename_component(gcc_directory "${libgcc}" DIRECTORY)
file(REAL_PATH "${gcc_directory}" gcc_directory)
macro(cobnut_compiler_file name file)
  find_file(${name} ${file} HINTS ${gcc_directory} PATH_SUFFIXES include lib lib64 NO_CMAKE_FIND_ROOT_PATH)
  if(NOT ${name})
    string(APPEND missing "\n  the file ${file}, which Debian's g++ has")
  endif()
endmacro()

cobnut_compiler_file(BACKTRACE libbacktrace.a)
cobnut_compiler_file(BACKTRACE_HEADER backtrace.h)
cobnut_compiler_file(SUPCXX libsupc++.a)
cobnut_modules(JEMALLOC jemalloc)
cobnut_modules(JSON simdjson>=3 re2)
cobnut_modules(MICROHTTPD libmicrohttpd)
cobnut_modules(OPENSSL openssl>=3)
cobnut_modules(UV libuv)
cobnut_modules(ZSTD libzstd>=1.4)
cobnut_modules(STORE_DRIVERS libpq>=14 libmariadb>=3.3 sqlite3 libcurl>=7.84)
cobnut_library(BOOST_CONTEXT libboost_context.a)
cobnut_library(LUA liblua5.1.a)
cobnut_library(LZF lzf)
cobnut_library(MD md)
cobnut_library(STEMMER stemmer)
cobnut_library(UTF8PROC utf8proc)
cobnut_headers(boost/context/detail/fcontext.hpp liblzf/lzf.h libstemmer.h lua5.1/lua.hpp sha1.h toml++/toml.h utf8proc.h
               xxhash.h)
if(BUILD_TESTING)
  cobnut_modules(HIREDIS hiredis)
  cobnut_library(LUA_CJSON liblua5.1-cjson.a)
  cobnut_headers(doctest/doctest.h)
endif()

if(missing)
  message(FATAL_ERROR "These are missing:${missing}\n`tools/setup run build` installs them on Debian, and names them elsewhere.")
endif()

# What crash reports need. Only the static C++ runtime exports a demangler that does not call malloc(). The library
# takes just that object, because the others would replace jemalloc's operator new.
add_custom_command(OUTPUT cp-demangle.o COMMAND ${CMAKE_AR} x ${SUPCXX} cp-demangle.o DEPENDS ${SUPCXX})
add_library(stack_traces STATIC ${CMAKE_BINARY_DIR}/cp-demangle.o)
set_target_properties(stack_traces PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(stack_traces INTERFACE ${BACKTRACE})
# The header is copied, because clang cannot compile the others in its directory.
configure_file(${BACKTRACE_HEADER} backtrace/backtrace.h COPYONLY)
target_include_directories(stack_traces INTERFACE ${CMAKE_BINARY_DIR}/backtrace)
