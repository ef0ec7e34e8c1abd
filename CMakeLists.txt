cmake_minimum_required(VERSION 4.4)
project(millrace VERSION 0.1.0 LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(MillraceToolchain)
include(MillraceModules)
include(MillraceDependencies)

option(MILLRACE_TESTS "Build the unit tests" ${PROJECT_IS_TOP_LEVEL})
option(MILLRACE_FUZZ "Build the libFuzzer targets (clang only)" OFF)

add_subdirectory(proto)

# The modules, layer by layer: a module links only what scripts/check/layers.txt allows it to include.
foreach(module base security io wire raft link record log meta control group share txn replica tier partition ledger
             client broker net check platform/http platform/serde platform/aws platform/blocking platform/service platform/registry platform/rest
             platform/streams platform/connect platform/sql platform/connectors platform/search platform/console server sim cli)
  add_subdirectory(src/${module})
endforeach()

if(PROJECT_IS_TOP_LEVEL)
  include(MillraceInstall)
endif()
if(MILLRACE_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(MILLRACE_FUZZ)
  add_subdirectory(tests/fuzz)
endif()
if(PROJECT_IS_TOP_LEVEL AND NOT MILLRACE_FUZZ)
  millrace_precompile_headers(${PROJECT_SOURCE_DIR})
endif()
