millrace_module(tier NO_EXCEPTIONS HOT block DEPS base io record log meta PRIVATE_LIBS millrace_proto)
# GCC takes the files of a unity build for headers, and warns of each coroutine that has a local type in its frame.
target_compile_options(millrace_tier PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
