find_program(ESBUILD esbuild REQUIRED)
file(GLOB_RECURSE web CONFIGURE_DEPENDS web/*.ts web/*.tsx web/*.js web/*.css web/*.svg web/*.json)
add_custom_command(OUTPUT web/assets.cc DEPENDS web/embed ${web} COMMENT "Bundling the console's pages"
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/web/embed ${CMAKE_CURRENT_BINARY_DIR}/web)
set(assets ${CMAKE_CURRENT_BINARY_DIR}/web/assets.cc)
set_source_files_properties(${assets} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

millrace_module(console SOURCES ${assets}
  DEPS serde http service registry client blocking sql connect search)
