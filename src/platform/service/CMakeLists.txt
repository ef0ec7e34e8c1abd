millrace_room(service DEPS base security io client http blocking)
