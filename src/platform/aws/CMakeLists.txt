millrace_module(aws DEPS http PRIVATE_LIBS millrace_serde re2::re2)
