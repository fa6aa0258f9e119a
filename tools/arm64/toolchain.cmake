# Builds for arm64. CMAKE_SYSROOT is a directory that tools/arm64/sysroot has made. Beside it lies `compiler`, which
# tools/arm64/compiler has made.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
cmake_path(REPLACE_FILENAME CMAKE_SYSROOT compiler OUTPUT_VARIABLE compiler)
set(CMAKE_CXX_COMPILER ${compiler}/bin/aarch64-conda-linux-gnu-g++)

# This compiler does not know Debian's directories for one architecture.
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(arm64_libraries ${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
set(CMAKE_CXX_STANDARD_INCLUDE_DIRECTORIES ${CMAKE_SYSROOT}/usr/include/${CMAKE_LIBRARY_ARCHITECTURE})
# The sysroot's C++ runtime is older than the compiler, so the test programs contain theirs, as a release does.
set(CMAKE_EXE_LINKER_FLAGS_INIT
    "-B${arm64_libraries} -Wl,-rpath-link=${arm64_libraries} -static-libstdc++ -static-libgcc -Wl,--exclude-libs,libstdc++.a")
set(CMAKE_MODULE_LINKER_FLAGS_INIT ${CMAKE_EXE_LINKER_FLAGS_INIT})  # for the libraries that tests preload
set(CMAKE_SKIP_RPATH ON)

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${arm64_libraries}/pkgconfig)

set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -L ${CMAKE_SYSROOT})
