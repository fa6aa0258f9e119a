# The libraries. All files get their include directories, and a definition COBNUT_HAS_... for each optional one that is there.
# These targets only link: base_libraries, server_libraries, store_libraries, and hiredis and lua_cjson if they are found.
# The file missing-libraries in the build directory tells the tests what the programs lack.

include(CheckCXXSymbolExists)
include(${CMAKE_CURRENT_LIST_DIR}/finding.cmake)

# ---- Both programs

find_package(Threads REQUIRED)
set(found_libraries Threads::Threads ${CMAKE_DL_LIBS} -lrt)  # glibc before 2.34 has these apart
add_link_options(LINKER:--build-id)  # INFO and crash reports show it, and not every compiler asks for one
add_link_options(LINKER:-z,stack-size=8388608)  # with musl, std::thread and the libraries' threads get this stack

check_cxx_symbol_exists(posix_spawn_file_actions_addclosefrom_np spawn.h COBNUT_HAS_SPAWN_CLOSEFROM)
if(COBNUT_HAS_SPAWN_CLOSEFROM)
  add_compile_definitions(COBNUT_HAS_SPAWN_CLOSEFROM)
endif()

# A libstdc++ that was configured for glibc before 2.30, such as conda-forge's, measures each timeout of a condition variable
# on the system clock. If that clock is set back, a sleeping thread wakes so much later. This macro makes the headers use the
# monotonic clock. All files must agree on it, because the functions are inline.
block()
  set(CMAKE_REQUIRED_LIBRARIES Threads::Threads)
  check_cxx_symbol_exists(pthread_cond_clockwait pthread.h HAS_COND_CLOCKWAIT)
endblock()
if(HAS_COND_CLOCKWAIT)
  add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
endif()

if(SANITIZE)  # a sanitizer brings its own malloc: jemalloc's calls fall back to it (memory/large.cc)
  add_compile_definitions(COBNUT_NO_JEMALLOC)
else()
  cobnut_find_module(jemalloc)
endif()
cobnut_find_library(boost_context libboost_context.a)
cobnut_find_header(boost/context/detail/fcontext.hpp)
cobnut_find_library(md)
cobnut_find_header(sha1.h)
cobnut_find_header(xxhash.h)
cobnut_find_module(openssl 3)
cobnut_find_module(simdjson 3)
add_compile_options(${module_simdjson_CFLAGS_OTHER})  # the layout of its classes depends on these
cobnut_required(base_libraries server_libraries store_libraries)

# ---- The server

cobnut_find_module(libmicrohttpd)
cobnut_find_module(libuv)
cobnut_find_module(libzstd 1.4)
cobnut_find_module(re2)
cobnut_find_library(lzf)
cobnut_find_header(lzf.h liblzf)
cobnut_find_library(utf8proc)
cobnut_find_header(utf8proc.h)
cobnut_find_header(toml++/toml.h)
cobnut_find_library(lua liblua5.1.a liblua-5.1.a lua5.1 lua-5.1 liblua.a)
cobnut_find_header(lua.hpp lua5.1 lua-5.1)
if(directory_of_lua.hpp)
  file(STRINGS ${directory_of_lua.hpp}/lua.h is_lua_5_1 REGEX "LUA_VERSION_NUM[ \t]+501")
  if(NOT is_lua_5_1)
    list(APPEND problems "Lua 5.1 (${directory_of_lua.hpp} has another version)")
    unset(directory_of_lua.hpp CACHE)
    unset(library_lua CACHE)
  endif()
endif()
cobnut_required(server_libraries)

# ---- The tests. Every build looks for their headers, so that BUILD_TESTING changes no compile command of the server.

cobnut_find_header(doctest/doctest.h)
if(BUILD_TESTING)
  list(APPEND missing_required ${problems})
endif()
cobnut_take()

cobnut_find_library(hiredis)
cobnut_find_header(hiredis/hiredis.h)
cobnut_take(hiredis)

cobnut_find_library(lua5.1-cjson liblua5.1-cjson.a)
list(APPEND found_libraries ${library_lua})
cobnut_take(lua_cjson)

if(missing_required)
  list(JOIN missing_required "\n  " lines)
  message(FATAL_ERROR "These are missing:\n  ${lines}\n`tools/setup run test` installs or names their packages. "
                      "docs/start/build.md has a way without root.")
endif()

# ---- Optional for the server

if(NOT library_lua MATCHES "\\.a$")
  set(problems "Lua 5.1 as a static library")
  unset(library_lua CACHE)
endif()
cobnut_optional(static-lua server_libraries
                "Scripts are slower on many long strings that differ little, and pairs() may have another order than in Redis.")

cobnut_find_library(stemmer)
cobnut_find_header(libstemmer.h libstemmer)
cobnut_optional(stemmer server_libraries "A search for words needs VERBATIM, or fields with NOSTEM.")

# The next two may come with g++, whose directory lies outside of a sysroot.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
get_filename_component(gcc_directory "${libgcc}" DIRECTORY)
file(REAL_PATH "${gcc_directory}" gcc_directory)
set(beside_gcc PATHS ${gcc_directory} ${gcc_directory}/include NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH)

find_library(library_backtrace backtrace ${beside_gcc})
find_path(directory_of_backtrace.h backtrace.h ${beside_gcc})
if(NOT search_limits)  # This library is in C, so that of the system's own gcc will do.
  file(GLOB system_gcc_directories ${CMAKE_SYSROOT}/usr/lib/gcc/${CMAKE_LIBRARY_ARCHITECTURE}/*)
  find_library(library_backtrace backtrace PATHS ${system_gcc_directories} NO_DEFAULT_PATH)
  find_path(directory_of_backtrace.h backtrace.h PATHS ${system_gcc_directories} PATH_SUFFIXES include NO_DEFAULT_PATH)
endif()
cobnut_find_library(backtrace)
cobnut_find_header(backtrace.h)
if(NOT problems)  # the header is copied, because clang cannot compile the others in g++'s directory
  configure_file(${directory_of_backtrace.h}/backtrace.h backtrace/backtrace.h COPYONLY)
  set(found_includes ${CMAKE_BINARY_DIR}/backtrace)
endif()
cobnut_optional(backtrace server_libraries "Crash reports have offsets in place of function names.")

# Only the static C++ runtime exports a demangler that does not call malloc(). The server takes just that object, because
# the others would replace jemalloc's operator new.
find_library(library_supc++ supc++ ${beside_gcc})
cobnut_find_library(supc++)
execute_process(COMMAND ${CMAKE_AR} t ${library_supc++} OUTPUT_VARIABLE runtime_objects ERROR_QUIET)
if(runtime_objects MATCHES "(^|\n)cp-demangle\\.o")
  add_custom_command(OUTPUT cp-demangle.o COMMAND ${CMAKE_AR} x ${library_supc++} cp-demangle.o DEPENDS ${library_supc++} VERBATIM)
  add_library(demangler STATIC ${CMAKE_BINARY_DIR}/cp-demangle.o)
  set_target_properties(demangler PROPERTIES LINKER_LANGUAGE CXX)
  set(found_libraries demangler)
else()
  set(problems "the demangler of libsupc++.a")
endif()
cobnut_optional(demangler server_libraries "Crash reports have mangled names, which c++filt reads.")

# ---- Optional for cobnut-store

cobnut_find_module(libpq 14)
cobnut_optional(postgres store_libraries "No map can have a store in PostgreSQL.")
cobnut_find_module(libmariadb 3.3)
cobnut_optional(mysql store_libraries "No map can have a store in MySQL or MariaDB.")
cobnut_find_module(sqlite3)
cobnut_optional(sqlite store_libraries "No map can have a store in SQLite.")
cobnut_find_module(libcurl 7.84)
cobnut_optional(http store_libraries "No map can have an HTTP service as its store.")
cobnut_find_module(expat)
if(http IN_LIST missing_optional)
  list(APPEND problems libcurl)
endif()
cobnut_optional(s3 store_libraries "The archive cannot use S3.")

list(TRANSFORM missing_optional APPEND "\n" OUTPUT_VARIABLE lines)
file(WRITE ${CMAKE_BINARY_DIR}/missing-libraries "" ${lines})
if(missing_optional OR (BUILD_TESTING AND NOT (TARGET hiredis AND TARGET lua_cjson)))
  cobnut_watch_for_libraries()
endif()
