# Our own contracts (metadata records, snapshots, Raft, the controller) as millrace_proto; headers are "proto/<name>.pb.h".
# Generated code is compiled without our warnings.
set(contracts metadata snapshot raft controller tier)
set(generated)
foreach(contract ${contracts})
  set(out ${PROJECT_BINARY_DIR}/generated/proto/${contract}.pb)
  add_custom_command(
    OUTPUT ${out}.cc ${out}.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/generated/proto
    COMMAND protobuf::protoc --cpp_out=${PROJECT_BINARY_DIR}/generated -I ${PROJECT_SOURCE_DIR}
            ${PROJECT_SOURCE_DIR}/proto/${contract}.proto
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/metadata.proto ${CMAKE_CURRENT_SOURCE_DIR}/${contract}.proto
    VERBATIM)
  list(APPEND generated ${out}.cc)
endforeach()
add_library(millrace_proto STATIC ${generated})
target_include_directories(millrace_proto SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(millrace_proto PUBLIC protobuf::libprotobuf)
millrace_cold(millrace_proto)
millrace_no_exceptions(millrace_proto)
target_compile_options(millrace_proto PRIVATE -w)
set_target_properties(millrace_proto PROPERTIES UNITY_BUILD OFF)  # generated files share unnamed names
