# include/millrace/cluster.h as others use it: in a test beside this repository's client, and from a project that knows
# nothing but what is installed.
add_executable(test_cluster failover_test.cc client_test.cc client_group_test.cc)
target_link_libraries(test_cluster PRIVATE millrace_embedded millrace_cli catch_main millrace_warnings)
millrace_unoptimized(test_cluster)
add_test(NAME cluster.embedding COMMAND test_cluster)
set_tests_properties(cluster.embedding PROPERTIES LABELS cluster TIMEOUT 300)

if(NOT MILLRACE_SANITIZE)  # the outside project would have to be built with the same sanitizers
  set(outside ${CMAKE_CURRENT_BINARY_DIR}/outside)
  set(prefix ${CMAKE_CURRENT_BINARY_DIR}/prefix)
  add_test(NAME cluster.install COMMAND ${CMAKE_COMMAND} --install ${PROJECT_BINARY_DIR} --component cluster
    --prefix ${prefix})
  add_test(NAME cluster.outside COMMAND ${CMAKE_CTEST_COMMAND} --build-and-test ${CMAKE_CURRENT_SOURCE_DIR}/outside
    ${outside} --build-generator ${CMAKE_GENERATOR} --build-options -DCMAKE_PREFIX_PATH=${prefix}
    -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} --test-command ${outside}/outside)
  add_test(NAME cluster.subdirectory COMMAND ${CMAKE_COMMAND} -S ${CMAKE_CURRENT_SOURCE_DIR}/outside -B ${outside}-tree
    -G ${CMAKE_GENERATOR} -DMILLRACE_SOURCE=${PROJECT_SOURCE_DIR})
  set_tests_properties(cluster.install PROPERTIES FIXTURES_SETUP installed)
  set_tests_properties(cluster.outside PROPERTIES FIXTURES_REQUIRED installed)
  set_tests_properties(cluster.install cluster.outside cluster.subdirectory PROPERTIES LABELS install TIMEOUT 300)
endif()
