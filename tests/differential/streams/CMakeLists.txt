# The probe is Millrace's side of tests/differential/streams/compare. The example is an application for tests/mission.
foreach(name probe example)
  add_executable(millrace-streams-${name} ${name}_main.cc)
  target_link_libraries(millrace-streams-${name} PRIVATE millrace_streams millrace_warnings)
  millrace_unoptimized(millrace-streams-${name})
  add_dependencies(programs millrace-streams-${name})
endforeach()
