millrace_module(registry HOT client/json_lines client/record_codec
  DEPS serde http service client blocking PRIVATE_LIBS simdjson::simdjson OpenSSL::Crypto)
