millrace_room_of_parts(sql HOT expression formats functions execution COLD . syntax catalog planner service testing
  DEPS serde http service registry client blocking streams PRIVATE_LIBS cctz::cctz OpenSSL::Crypto)
