millrace_room(base HOT . LIBS fmt::fmt)
