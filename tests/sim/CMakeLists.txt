# The simulations are programs of their own. ctest runs a few seeds; scripts/test.sh draws many more from the commit.
if(TARGET millrace_sim)
  add_executable(millrace-storage-sim storage_sim_main.cc)
  target_link_libraries(millrace-storage-sim PRIVATE millrace_sim millrace_warnings)
  add_test(NAME sim.storage COMMAND millrace-storage-sim --seeds 1..30)
  set_tests_properties(sim.storage PROPERTIES LABELS sim TIMEOUT 600)

  add_executable(millrace-sim cluster_sim_main.cc)
  target_link_libraries(millrace-sim PRIVATE millrace_sim millrace_warnings)

  add_executable(millrace-scale-sim EXCLUDE_FROM_ALL scale/large_cluster.cc scale/main.cc)
  target_link_libraries(millrace-scale-sim PRIVATE millrace_sim millrace_warnings)
  add_dependencies(programs millrace-scale-sim)

  add_executable(millrace-mirror-sim EXCLUDE_FROM_ALL mirror/main.cc mirror/two_clusters.cc)
  target_link_libraries(millrace-mirror-sim PRIVATE millrace_sim millrace_warnings)
  millrace_cold(millrace-mirror-sim)
  add_dependencies(programs millrace-mirror-sim)

  add_executable(millrace-backup-sim EXCLUDE_FROM_ALL backup/application.cc backup/main.cc backup/site.cc)
  target_link_libraries(millrace-backup-sim PRIVATE millrace_sim millrace_warnings)
  millrace_unoptimized(millrace-backup-sim)
  set_target_properties(millrace-backup-sim PROPERTIES UNITY_BUILD ON)
  add_dependencies(programs millrace-backup-sim)
endif()

# Not in the sanitizer build: AddressSanitizer does not follow its fibers.
file(GLOB streams_sim_sources CONFIGURE_DEPENDS streams/*.cc)
add_executable(millrace-streams-sim EXCLUDE_FROM_ALL ${streams_sim_sources})
target_link_libraries(millrace-streams-sim PRIVATE millrace_sim millrace_streams millrace_warnings)
millrace_unoptimized(millrace-streams-sim)
add_dependencies(programs millrace-streams-sim)
