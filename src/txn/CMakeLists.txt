millrace_room(txn NO_EXCEPTIONS DEPS base wire)
