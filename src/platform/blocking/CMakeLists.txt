millrace_module(blocking DEPS client net http aws PRIVATE_LIBS nlohmann_json::nlohmann_json)
