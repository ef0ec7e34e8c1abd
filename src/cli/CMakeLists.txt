# The SQL shell is compiled apart, so that libedit's macros and global names do not reach the other commands.
file(GLOB sql_sources CONFIGURE_DEPENDS sql/*.cc)
add_library(millrace_cli_sql OBJECT ${sql_sources})
target_link_libraries(millrace_cli_sql PRIVATE millrace_registry millrace_warnings)
millrace_cold(millrace_cli_sql)
millrace_room(cli HOT perf/ EXCLUDE ^sql/ SOURCES $<TARGET_OBJECTS:millrace_cli_sql>
  DEPS base io wire link record log meta raft ledger client check net blocking serde http registry sql
  PRIVATE_LIBS CLI11::CLI11 ZLIB::ZLIB OpenSSL::Crypto nlohmann_json::nlohmann_json fmt::fmt)
