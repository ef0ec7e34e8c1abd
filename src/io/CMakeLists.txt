millrace_room(io HOT . DEPS base LIBS Threads::Threads)
