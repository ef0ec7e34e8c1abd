millrace_room(raft NO_EXCEPTIONS DEPS base)
