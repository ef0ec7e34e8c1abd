#include "platform/service/options.h"

#include "platform/registry/options.h"
#include "platform/rest/options.h"
#include "platform/sql/service/options.h"
#include "platform/streams/runtime/options.h"
#include "support/catch.h"

namespace millrace::service {
namespace {

constexpr Option kExample[] = {
    {.name = "topic", .required = true},
    {.name = "tasks",
     .type = OptionType::number,
     .default_value = "1",
     .min = 1,
     .max = 8,
     .older_name = "threads"},
    {.name = "pin", .type = OptionType::number, .secret = true},
    {.name = "fast", .type = OptionType::flag, .default_value = "false"},
    {.name = "mode", .type = OptionType::choice, .default_value = "Bulk", .allowed = "Bulk,Stream"},
};

TEST_CASE("validation reports every problem with its key, and repeats no secret") {
  const auto problems = validate(
      kExample, {{"threads", "9"}, {"pin", "hunter2"}, {"fast", "yes"}, {"mode", "x"}, {"other", "y"}});
  std::string all;
  for (const OptionProblem& p : problems) all += p.key + ": " + p.message + "\n";
  CHECK(all ==
        "topic: a value is required\n"
        "threads: '9' is not a number from 1 to 8\n"
        "pin: the value is not a number from 0 to 2147483647\n"
        "fast: 'yes' is not true or false\n"
        "mode: 'x' is not one of Bulk,Stream\n");
  CHECK(Options::read(kExample, Settings()).code() == ErrorCode::invalid_config);
}

TEST_CASE("a key wins over its older name, and that over the default") {
  Settings::Values values{{"topic", "t"}, {"fast", "TRUE"}, {"mode", "stream"}, {"other", "y"}};
  const auto tasks = [&] { return Options::read(kExample, Settings(values))->number("tasks"); };
  CHECK(tasks() == 1);
  values["threads"] = "2";
  CHECK(tasks() == 2);
  values["tasks"] = "3";

  const Settings settings(values);
  const auto options = Options::read(kExample, settings);
  REQUIRE(options.ok());
  CHECK(options->number("tasks") == 3);
  CHECK(options->flag("fast"));
  CHECK(options->text("mode") == "Stream");
  CHECK(!options->is_set("pin"));
  CHECK(settings.unread() == std::vector<std::string>{"other", "topic"});
}

TEST_CASE("the tables of the services have unique names, descriptions, and defaults that fit") {
  for (const OptionTable table : {OptionTable(registry::kOptions), OptionTable(rest::kOptions),
                                  OptionTable(sql::kOptions), OptionTable(streams::kOptions)}) {
    Settings::Values defaults;
    for (const Option& option : table) {
      CAPTURE(option.name);
      CHECK(find_option(table, option.name) == &option);
      CHECK(option.doc.ends_with('.'));
      if (!option.default_value.empty()) defaults.emplace(option.name, option.default_value);
    }
    for (const OptionProblem& problem : validate(table, defaults))
      FAIL_CHECK(problem.key + ": " + problem.message);
  }
}

}  // namespace
}  // namespace millrace::service
