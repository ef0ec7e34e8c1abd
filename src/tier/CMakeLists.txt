millrace_module(tier NO_EXCEPTIONS HOT block DEPS base io record log meta PRIVATE_LIBS millrace_proto)
