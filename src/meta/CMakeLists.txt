millrace_room(meta DEPS base security wire PRIVATE_LIBS millrace_proto)
