millrace_module(serde
  HOT [^/]*$ json/ time/ avro/binary_ protobuf/datum protobuf/json_ protobuf/model_codec json_schema/instance json_schema/validation
  DEPS base security io record LIBS nlohmann_json::nlohmann_json cctz::cctz
  PRIVATE_LIBS simdjson::simdjson protobuf::libprotobuf re2::re2 OpenSSL::Crypto)
