millrace_room(registry DEPS serde http service client blocking)
