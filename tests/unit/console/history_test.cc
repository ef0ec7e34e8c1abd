#include "platform/console/survey/history.h"

#include "support/catch.h"

namespace millrace::console {
namespace {

/// Each topic grows by ten offsets a second.
void survey_for(History& history, int64_t seconds, int topics) {
  for (int64_t now_ms = 5'000; now_ms <= seconds * 1000; now_ms += 5'000) {
    Survey survey{.wall_ms = now_ms};
    for (int t = 0; t < topics; ++t) survey.topics[std::to_string(t)].produced = 50;
    history.add(std::move(survey));
  }
}

TEST_CASE("a history keeps about an hour, and thins out its older half without changing rates") {
  const int topics = GENERATE(1, 400);
  History history;
  survey_for(history, 4'000, topics);
  const History::Series series = history.series({History::Key::Kind::produced, "", "0"});
  CHECK(series.wall_ms.front() >= 4'000'000 - History::kSpanMs - 120'000);
  CHECK(series.wall_ms.back() == 4'000'000);
  CHECK(series.wall_ms.size() * static_cast<size_t>(topics) <= History::kPointsMax);
  CHECK(series.values == std::vector<double>(series.values.size(), 10));
  CHECK(history.rate({}) == 10 * topics);
}

TEST_CASE("a lag only grows if the commits of its consumer do not bring it back") {
  // The consumer commits once a minute, and has then read this share of 100 records a second.
  const auto [percent, expected] = GENERATE(table<int64_t, bool>({{100, false}, {30, true}, {0, true}}));
  History history;
  for (int64_t second = 5; second <= 600; second += 5) {
    Survey survey{.wall_ms = second * 1000};
    survey.groups["g"].inputs["t"].lag = 100 * second - percent * (second - second % 60);
    history.add(std::move(survey));
    const bool grows = history.only_grows({History::Key::Kind::lag, "g"}, 180'000);
    if (second < 180 || second > 240) REQUIRE(grows == (expected && second > 240));
  }
}

TEST_CASE("a history begins again when the clock is set back") {
  History history;
  survey_for(history, 600, 1);
  survey_for(history, 20, 1);
  CHECK(history.series({}).wall_ms == std::vector<int64_t>{10'000, 15'000, 20'000});
}

}  // namespace
}  // namespace millrace::console
