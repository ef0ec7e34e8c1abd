millrace_room(rest DEPS serde http service registry client PRIVATE_LIBS simdjson::simdjson)
