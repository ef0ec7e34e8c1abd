millrace_room(rest DEPS serde http registry client PRIVATE_LIBS simdjson::simdjson)
