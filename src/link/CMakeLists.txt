millrace_room(link NO_EXCEPTIONS HOT . DEPS base security io wire)
