millrace_room(broker DEPS base io wire link record log raft meta control group share replica partition ledger)
