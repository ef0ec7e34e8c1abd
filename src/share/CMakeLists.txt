millrace_room(share NO_EXCEPTIONS DEPS base wire record meta)
