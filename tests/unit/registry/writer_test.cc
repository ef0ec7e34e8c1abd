#include "memory_log.h"

namespace millrace::registry {

TEST_CASE("only the latest writer can append") {
  MemoryLog log;
  // The higher terms pass from one producer id to the next at each possible point.
  const int64_t first = GENERATE(0, 32763, 32764, 32765, 32766);
  log.add(encode_record(WriterClaim{first, "gone"}));
  Writer a(log, {.instance = "a"});
  Writer b(log, {.instance = "b"});
  const std::vector<Record> change{ContextRecord{".new", true}};

  SECTION("a paused writer is fenced") {
    const StorePtr stale = a.acquire(first).value();
    const StorePtr base = b.acquire(stale->claim().term).value();
    CHECK(a.write(*stale, change).code() == ErrorCode::invalid_producer_epoch);
    CHECK_FALSE(log.store.contexts().contains(".new"));
    CHECK(a.acquire(stale->claim().term).code() == ErrorCode::producer_fenced);
    CHECK(b.write(*base, change).ok());
    CHECK(log.store.contexts().contains(".new"));
    CHECK(b.acquire(first).value()->claim().term == base->claim().term);
  }
  SECTION("a change that arrives just before the claim is seen") {
    const StorePtr base = a.acquire(first).value();
    log.before_append = [&](auto&&...) { return a.write(*base, change); };
    CHECK(b.acquire(base->claim().term).value()->contexts().contains(".new"));
  }
  SECTION("of two claims of one term the first wins") {
    log.before_append = [&](auto&&...) { return Status(b.acquire(first).code()); };
    CHECK(a.acquire(first).code() == ErrorCode::producer_fenced);
    CHECK(log.store.claim().instance == "b");
  }
  SECTION("a writer fences its own batch whose outcome is unknown") {
    const StorePtr base = a.acquire(first).value();
    ProducerStamp delayed{};
    log.before_append = [&](const ProducerStamp& stamp, auto&&) {
      delayed = stamp;
      return Status(ErrorCode::timed_out);
    };
    CHECK_FALSE(a.write(*base, change).ok());
    CHECK(a.acquire(first).ok());
    CHECK(log.append(delayed, base->encode(change)).code() == ErrorCode::invalid_producer_epoch);
  }
}

}  // namespace millrace::registry
