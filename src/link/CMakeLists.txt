millrace_room(link DEPS base security io wire)
