millrace_room(serde DEPS base security record LIBS nlohmann_json::nlohmann_json
  PRIVATE_LIBS simdjson::simdjson protobuf::libprotobuf re2::re2 OpenSSL::Crypto)
