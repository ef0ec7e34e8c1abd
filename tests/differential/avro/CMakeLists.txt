# Millrace's side of tests/differential/avro/compare.
add_executable(millrace-avro-probe probe_main.cc)
target_link_libraries(millrace-avro-probe PRIVATE millrace_serde millrace_warnings)
target_include_directories(millrace-avro-probe PRIVATE ${PROJECT_SOURCE_DIR}/tests)
millrace_unoptimized(millrace-avro-probe)
add_dependencies(programs millrace-avro-probe)

add_executable(millrace-serde-speed speed_main.cc)
target_link_libraries(millrace-serde-speed PRIVATE millrace_serde millrace_warnings)
