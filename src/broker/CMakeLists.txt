millrace_room(broker DEPS base io wire link record log raft meta control group replica partition ledger)
# Most files here are short and include the same large headers, which a unity build compiles once for each batch.
set_target_properties(millrace_broker PROPERTIES UNITY_BUILD_BATCH_SIZE 21)
