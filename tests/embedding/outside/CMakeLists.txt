# A project of somebody else: its tests start a cluster.
#   cmake -S . -B build -DCMAKE_PREFIX_PATH=<where Millrace was installed>       or
#   cmake -S . -B build -DMILLRACE_SOURCE=<its source tree>
cmake_minimum_required(VERSION 4.4)
project(outside LANGUAGES C CXX)
if(MILLRACE_SOURCE)
  add_subdirectory(${MILLRACE_SOURCE} millrace EXCLUDE_FROM_ALL)
else()
  find_package(Millrace REQUIRED)
endif()
add_executable(outside main.cc)
target_link_libraries(outside PRIVATE millrace::cluster)
