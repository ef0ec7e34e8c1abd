millrace_module(share NO_EXCEPTIONS HOT delayed_ timed_ waiting_ DEPS base wire record meta)
