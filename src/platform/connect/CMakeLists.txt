millrace_module(connect HOT api/ converters/ libraries/ task/ transforms/ verify/comparison verify/verify_run verify/source_ verify/sink_
  DEPS serde http service registry client blocking PRIVATE_LIBS simdjson::simdjson re2::re2 cctz::cctz)
