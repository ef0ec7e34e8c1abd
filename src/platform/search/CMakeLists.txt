millrace_module(search HOT . DEPS serde registry client blocking sql PRIVATE_LIBS re2::re2)
