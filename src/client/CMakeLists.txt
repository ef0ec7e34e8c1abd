millrace_room(client DEPS base io wire record link PRIVATE_LIBS fmt::fmt)
