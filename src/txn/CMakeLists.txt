millrace_room(txn DEPS base wire)
