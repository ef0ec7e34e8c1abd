millrace_module(blocking DEPS client net http PRIVATE_LIBS nlohmann_json::nlohmann_json)
