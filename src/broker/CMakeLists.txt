millrace_room(broker DEPS base io wire link record log raft meta control group share txn replica partition ledger)
