millrace_module(connect HOT api/ converters/ libraries/ task/ transforms/ verify/comparison verify/verification.cc
  DEPS serde http service registry client blocking PRIVATE_LIBS simdjson::simdjson re2::re2 cctz::cctz)
