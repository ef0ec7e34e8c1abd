millrace_room(log NO_EXCEPTIONS HOT . DEPS base io record)
