millrace_room(blocking DEPS client net)
