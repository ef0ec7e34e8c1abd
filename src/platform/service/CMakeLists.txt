millrace_module(service DEPS base security io client http blocking PRIVATE_LIBS nlohmann_json::nlohmann_json)
