target_link_libraries(test_wire PRIVATE millrace_wire_cases)
add_dependencies(test_wire msgc)  # msgc_test runs it
# The tests start msgc, which needs an emulator in a cross build.
list(JOIN CMAKE_CROSSCOMPILING_EMULATOR " " emulator)
target_compile_definitions(test_wire PRIVATE "MILLRACE_EMULATOR=\"${emulator}\"")
