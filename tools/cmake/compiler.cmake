# The flags of the compiler and the linker, for each kind of build.

# The cross compiler for arm64 is g++ 15: see tools/arm64/compiler.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Cobnut needs g++ 16, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
                      "docs/start/build.md says how to get it. Run `make clean` afterwards.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Without DEBUG_ASSERT, with ASSERT. GET, SET, SADD, ZADD take 5 to 7 % fewer instructions than at -O2 with frame
# pointers.
set(CMAKE_CXX_FLAGS_RELEASE "-O3 -g1 -DNDEBUG")
# For sanitizer runs, with DEBUG_ASSERT: they compile in less than half the time that -O2 -g takes.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")

find_program(CCACHE ccache)
if(CCACHE AND NOT DEV)  # a debugger needs the paths of its own clone
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/compile_with_ccache ${CMAKE_SOURCE_DIR})
  add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}=.. $<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
endif()

add_compile_options(-Wall -Wextra -Wshadow -Wnon-virtual-dtor -Wno-missing-field-initializers
                    -fno-exceptions -fno-rtti)
# These make arm64 compute as x86-64 does. By default its char is unsigned, and a * b + c is rounded only once.
add_compile_options(-fsigned-char -ffp-contract=off)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-Wthread-safety -Wno-cpp)  # Debian's doctest includes <ciso646>
  # clang takes the C++ library of g++, because the system's own may lack much of C++23.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_directory)
  add_compile_options(--gcc-install-dir=${gcc_directory})
  add_link_options(--gcc-install-dir=${gcc_directory} LINKER:-rpath,${gcc_directory})
else()
  set(FALSE_ALARMS -Wno-restrict -Wno-stringop-overflow -Wno-array-bounds)  # of g++ 12 about std::string at -O3 (GCC bug 105651)
  set(COLLECT_SELDOM --param=ggc-min-heapsize=524288)  # g++ collects no garbage until it has this many kB
  add_compile_options(${FALSE_ALARMS} ${COLLECT_SELDOM})
  add_compile_options(-Wno-psabi)  # notes that older compilers for arm64 passed some arguments in another way
endif()
if(WERROR)
  add_compile_options(-Werror)
endif()

if(SANITIZE)
  # vptr needs RTTI, which only the tests are compiled with
  add_compile_options(-fsanitize=${SANITIZE} -fno-sanitize-recover=all -fno-sanitize=vptr -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${SANITIZE})
  if(SANITIZE MATCHES "undefined")
    # g++ 12 takes no function for a constant then, so it cannot check the tables of commands (command_api/command_rows.h).
    add_compile_definitions(COBNUT_TABLES_UNCHECKED)
  endif()
  if(NOT "$ENV{COBNUT_QUICK_BUILD}" STREQUAL "" AND SANITIZE STREQUAL "address,undefined")
    # These check each use of a pointer, which takes a large part of the build. `address` finds most of their faults too.
    add_compile_options(-fno-sanitize=null,object-size,alignment,pointer-overflow)
  endif()
  if(NOT "$ENV{COBNUT_QUICK_BUILD}" STREQUAL "" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # These passes of the optimiser are slow on instrumented code.
    add_compile_options(-fno-tree-pta -fno-tree-dominator-opts -fno-tree-fre -fno-dse -fno-tree-dse -fno-forward-propagate
                        -fno-tree-loop-optimize -fno-ipa-modref -fira-region=one)
    # A long function calls the checks of `address`, and does not inline them. It is checked as before.
    add_compile_options(--param=asan-instrumentation-with-call-threshold=16)
    # This check keeps frames on a second stack, and searches all of that for each call in a deep recursion.
    add_compile_options(--param=asan-use-after-return=0)
  endif()
endif()

# Makes the programs that are defined afterwards link with mold or gold, and sets HAS_mold or HAS_gold.
function(cobnut_use_fast_linker)
  include(CheckLinkerFlag)
  check_cxx_symbol_exists(__GLIBC__ features.h HAS_GLIBC)
  set(linkers gold)
  if(HAS_GLIBC AND NOT CMAKE_CROSSCOMPILING)
    list(PREPEND linkers mold)
  endif()
  foreach(linker ${linkers})
    check_linker_flag(CXX -fuse-ld=${linker} HAS_${linker})
    if(HAS_${linker} AND NOT COBNUT_LIBFUZZER)
      get_directory_property(options LINK_OPTIONS)
      if(linker STREQUAL "mold")  # Debian 12's warns of this option, which only musl needs
        list(FILTER options EXCLUDE REGEX "stack-size")
      endif()
      set_directory_properties(PROPERTIES LINK_OPTIONS "${options};-fuse-ld=${linker}")
      break()
    endif()
  endforeach()
endfunction()
