millrace_room(group DEPS base wire meta)
