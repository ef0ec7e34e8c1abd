# Language level, warnings, hardening, sanitizers, linker and compiler cache.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Millrace needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
    "Put a newer one on the PATH or name it in CXX, and delete ${PROJECT_BINARY_DIR}. See docs/start/install.md.")
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # By itself clang takes the standard library of the distribution's GCC, which may be too old.
  if(NOT MILLRACE_GCC_DIRECTORY)
    execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
    cmake_path(GET libgcc PARENT_PATH MILLRACE_GCC_DIRECTORY)
  endif()
  set(gcc_option --gcc-install-dir=${MILLRACE_GCC_DIRECTORY})
  add_compile_options(${gcc_option})
  add_link_options(${gcc_option})
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are no C++ modules, and the scan would switch unity builds off
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_CXX_COMPILE_OPTIONS_PIE -fPIC)  # programs and libraries share the precompiled headers
# Without the first option g++ inlines no exported function in position-independent code.
add_compile_options("$<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition;-fno-plt>")
if(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64)$")
  # As on x86-64. A fused multiply-add rounds once instead of twice, so SQL's results would depend on the processor.
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

set(MILLRACE_SANITIZE "" CACHE STRING "address,undefined | thread | empty")
option(MILLRACE_HARDEN "Hardening flags" OFF)
option(MILLRACE_WERROR "Warnings are errors. For development and CI: another compiler has other warnings" OFF)

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # Without this setting ccache does not cache files that use a precompiled header.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
  add_compile_options("$<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>")
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
endif()

# g++ spends a tenth of its time collecting its own garbage. Where memory allows, it starts later; the code is the same.
cmake_host_system_information(RESULT machine QUERY TOTAL_PHYSICAL_MEMORY NUMBER_OF_LOGICAL_CORES)
list(POP_FRONT machine memory_mib cores)
math(EXPR mib_per_core "${memory_mib} / ${cores}")
if(mib_per_core GREATER 3500)
  add_compile_options("$<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1500000>")
endif()
# A compiler needs up to 2.6 GB for a unity file, and Ninja would start two more of them than there are cores.
if(CMAKE_UNITY_BUILD AND PROJECT_IS_TOP_LEVEL)
  math(EXPR compilers "(${memory_mib} - 1000) / 2200")
  if(compilers GREATER cores)
    set(compilers ${cores})
  elseif(compilers LESS 1)
    set(compilers 1)
  endif()
  set(CMAKE_JOB_POOLS compilers=${compilers})
  set(CMAKE_JOB_POOL_COMPILE compilers)
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # clang cannot link through mold with every LTO plug-in, lld of the same release is the safe pair.
  string(REGEX MATCH "^[0-9]+" clang_major ${CMAKE_CXX_COMPILER_VERSION})
  find_program(LLD NAMES ld.lld-${clang_major} ld.lld)
  if(LLD)
    add_link_options(--ld-path=${LLD})
  endif()
else()
  find_program(MOLD mold)
  if(MOLD AND NOT CMAKE_INTERPROCEDURAL_OPTIMIZATION AND NOT CMAKE_CROSSCOMPILING)
    add_link_options(-fuse-ld=mold)
  endif()
endif()

# Sanitizers apply to every target, generated code included (mixing crashes with protobuf 3.21).
if(MILLRACE_SANITIZE)
  add_compile_options(-fsanitize=${MILLRACE_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${MILLRACE_SANITIZE})
  if(MILLRACE_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=undefined)
    if(NOT MILLRACE_FUZZ)
      # These checks of every pointer use take a third of the compile time. The address sanitizer finds null pointers
      # and most accesses outside an object, too.
      add_compile_options(-fno-sanitize=null,alignment,vptr,object-size)
    endif()
  endif()
endif()

if(MILLRACE_HARDEN)
  add_compile_options(-fstack-protector-strong -fstack-clash-protection)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64)$")
    add_compile_options(-fcf-protection)
  elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    add_compile_options(-mbranch-protection=standard)
  endif()
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
  add_compile_options($<$<NOT:$<CONFIG:Debug>>:-D_FORTIFY_SOURCE=2>)
  add_link_options(-Wl,-z,relro,-z,now)
endif()

if(CMAKE_BUILD_TYPE STREQUAL "Release")
  # The same source gives the same bytes, wherever it is built (scripts/dev/release --check).
  add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}=. -ffile-prefix-map=${PROJECT_BINARY_DIR}=.)
endif()

add_library(millrace_warnings INTERFACE)
target_compile_options(millrace_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wold-style-cast -Wnon-virtual-dtor
  -Woverloaded-virtual -Wdouble-promotion -Wformat=2 "$<$<BOOL:${MILLRACE_WERROR}>:-Werror;-Wno-error=invalid-pch>")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND MILLRACE_SANITIZE MATCHES "thread")
  target_compile_options(millrace_warnings INTERFACE -Wno-tsan)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # The warning is often wrong about std::variant. clang's analysis and the sanitizers find real cases.
  target_compile_options(millrace_warnings INTERFACE -Wno-maybe-uninitialized)
endif()
