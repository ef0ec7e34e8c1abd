millrace_room(share DEPS base wire record meta)
