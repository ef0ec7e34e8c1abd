cmake_minimum_required(VERSION 3.25)
project(millrace VERSION 0.1.0 LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(MillraceToolchain)
include(MillraceRooms)
include(MillraceDependencies)

option(MILLRACE_TESTS "Build the unit tests" ${PROJECT_IS_TOP_LEVEL})
option(MILLRACE_FUZZ "Build the libFuzzer targets (clang only)" OFF)

add_subdirectory(proto)

# The rooms, floor by floor: a room links only what scripts/layers.txt allows it to include.
foreach(room base security io wire raft link record log meta control group share txn replica partition ledger
             broker net client check platform/blocking platform/serde platform/http platform/service platform/registry platform/rest
             platform/streams platform/sql server sim cli)
  if(EXISTS ${PROJECT_SOURCE_DIR}/src/${room}/CMakeLists.txt)
    add_subdirectory(src/${room})
  endif()
endforeach()

foreach(target millrace_proto millrace_cli millrace_server millrace_server_config millrace_service
               millrace_registry millrace_rest millrace_cli_sql)
  millrace_cold(${target})
endforeach()
if(MILLRACE_SANITIZE)
  # Instrumented code is slow to optimize, and the tests spend little of their time in these large targets.
  foreach(target millrace_broker millrace_client millrace_cli millrace_server millrace_server_config millrace_wire
                 millrace_wire_cold millrace_proto millrace_control millrace_partition millrace_sim millrace_cli_perf millrace
                 millrace_blocking millrace_serde millrace_http millrace_service millrace_registry millrace_rest millrace_cli_sql)
    millrace_unoptimized(${target})
  endforeach()
endif()

if(PROJECT_IS_TOP_LEVEL)
  include(MillraceInstall)
endif()
if(MILLRACE_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(PROJECT_IS_TOP_LEVEL AND EXISTS ${PROJECT_SOURCE_DIR}/bench/CMakeLists.txt)
  add_subdirectory(bench)
endif()
if(MILLRACE_FUZZ)
  add_subdirectory(tests/fuzz)
endif()
if(MILLRACE_SANITIZE AND NOT MILLRACE_FUZZ AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  millrace_precompile_headers(${PROJECT_SOURCE_DIR})
endif()
