millrace_module(streams HOT graph task operators/ state/ runtime/open_task runtime/outbox runtime/stream_thread runtime/task_set
  DEPS serde service client blocking PRIVATE_LIBS ZLIB::ZLIB)
