millrace_room(http DEPS base security io net LIBS nlohmann_json::nlohmann_json
  PRIVATE_LIBS websockets::websockets OpenSSL::SSL ZLIB::ZLIB)
