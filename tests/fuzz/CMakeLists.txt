# libFuzzer targets (clang only): scripts/fuzz builds and runs them.
if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  message(FATAL_ERROR "MILLRACE_FUZZ needs clang")
endif()
# What is fuzzed has to report its branches.
foreach(room base wire wire_cases record)
  target_compile_options(millrace_${room} PRIVATE -fsanitize=fuzzer-no-link)
endforeach()
function(millrace_fuzz name)
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE ${ARGN} millrace_warnings)
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
endfunction()

millrace_fuzz(fuzz_request millrace_wire_cases)
millrace_fuzz(fuzz_batch millrace_record)
