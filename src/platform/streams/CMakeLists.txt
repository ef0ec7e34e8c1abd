millrace_room_of_parts(streams HOT . operators state runtime DEPS serde service client blocking)
