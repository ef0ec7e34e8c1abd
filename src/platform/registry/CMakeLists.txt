millrace_room(registry DEPS serde http client)
