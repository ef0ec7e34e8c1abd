# The SQL shell is compiled apart, so that libedit's macros and global names do not reach the other commands.
file(GLOB sql_sources CONFIGURE_DEPENDS sql/*.cc)
add_library(millrace_cli_sql OBJECT ${sql_sources})
target_link_libraries(millrace_cli_sql PRIVATE millrace_registry millrace_warnings)
millrace_cold(millrace_cli_sql)
# The files that include CLI11 are one unit in every preset, because that library takes long to compile.
file(GLOB option_sources CONFIGURE_DEPENDS command_line.cc */options.cc)
add_library(millrace_cli_options OBJECT ${option_sources})
set_target_properties(millrace_cli_options PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_link_libraries(millrace_cli_options PRIVATE millrace_registry CLI11::CLI11 millrace_warnings)
millrace_cold(millrace_cli_options)
millrace_module(cli HOT perf/ EXCLUDE ^sql/ ^command_line /options.cc
  SOURCES $<TARGET_OBJECTS:millrace_cli_sql> $<TARGET_OBJECTS:millrace_cli_options>
  DEPS base io wire link record log meta raft ledger client check net blocking serde http registry sql connect search
  PRIVATE_LIBS re2::re2 yaml::yaml ZLIB::ZLIB OpenSSL::Crypto nlohmann_json::nlohmann_json fmt::fmt)
