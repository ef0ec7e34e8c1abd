millrace_room(group DEPS base wire meta PRIVATE_LIBS re2::re2)
