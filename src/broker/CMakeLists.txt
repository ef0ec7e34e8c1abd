millrace_module(broker NO_EXCEPTIONS
  HOT cluster/cluster_clock dispatcher broker_server handler_context request/ produce/ fetch/ handlers/00_ handlers/01_
  DEPS base io wire link record log raft meta control group share txn replica tier partition ledger client)
# For its coroutines, as in src/tier.
target_compile_options(millrace_broker PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
