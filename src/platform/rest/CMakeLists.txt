millrace_room(rest DEPS serde http service registry client blocking PRIVATE_LIBS simdjson::simdjson re2::re2)
