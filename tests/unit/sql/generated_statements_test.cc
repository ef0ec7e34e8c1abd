// MILLRACE_SQL_SEEDS=FIRST..LAST chooses the sessions, of 100 statements each. MILLRACE_SQL_PRINT=1 prints each
// statement before it runs, and then its error.
#include <cstdio>
#include <cstdlib>

#include "sim/world/dice.h"
#include "support/catch.h"
#include "support/sql_generator.h"

namespace millrace::sql {

TEST_CASE("generated statements, half of them broken, crash nothing") {
  size_t first = 1;
  size_t last = 15;
  if (const char* seeds = std::getenv("MILLRACE_SQL_SEEDS"))
    REQUIRE(std::sscanf(seeds, "%zu..%zu", &first, &last) == 2);
  const auto trace = [wanted = std::getenv("MILLRACE_SQL_PRINT") != nullptr](std::string_view prefix,
                                                                             const std::string& text) {
    if (wanted) fmt::print(stderr, "{}{}\n", prefix, text);
  };

  const FunctionRegistry functions;
  sim::Dice dice(0);
  SqlGenerator generator(functions, [&](size_t bound) { return dice.index(bound); });
  size_t total = 0;
  size_t unparsed = 0;
  size_t executed = 0;
  size_t rows = 0;
  for (size_t seed = first; seed <= last; ++seed) {
    INFO("seed " << seed);
    dice = sim::Dice(seed, "sql");
    const std::string setup = generator.generate("setup");
    trace(fmt::format("-- seed {}\n", seed), setup);
    HostileSession session(functions, setup, dice.percent(25) ? 2 : 1);
    for (int i = 0; i < 100; ++i, ++total) {
      const bool intact = i % 2 == 0;
      std::string text = generator.generate("statement");
      if (!intact) text = generator.broken(text);
      INFO(text);
      trace("", text + ';');
      const Status status = session.run(text);
      if (!status.ok()) trace(fmt::format("-- {}: ", error_name(status.code())), status.error().message);
      if (intact && status.code() == ErrorCode::parse_error) FAIL(status.error().message);
      unparsed += status.code() == ErrorCode::parse_error;
      executed += status.ok();
      rows += session.sandbox.take_rows().size();
      if (i == 60) trace("-- restart: ", std::string(error_name(session.sandbox.restart().code())));
    }
  }
  fmt::print("{} statements: {} syntax errors, {} refused later, {} executed; {} result rows\n", total,
             unparsed, total - unparsed - executed, executed, rows);
  // Otherwise the grammar no longer reaches the operators.
  CHECK(executed > total / 5);
  CHECK(rows > total / 5);
}

}  // namespace millrace::sql
