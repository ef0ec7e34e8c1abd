millrace_module(sql HOT expression/ formats/ functions/ execution/
  DEPS serde http service registry client blocking streams connect PRIVATE_LIBS cctz::cctz re2::re2 OpenSSL::Crypto)
