#include "platform/search/text_search.h"

#include <random>

#include "base/strings/text.h"
#include "support/catch.h"

using millrace::lower_case;
using millrace::search::TextSearch;

TEST_CASE("text search: gives the answer of the plain way, at every length and place") {
  // '@' and '`' differ only in the bit that tells the case of a letter.
  constexpr std::string_view kAlphabet = "aAbB@`";
  std::mt19937 random(1);
  const auto random_text = [&](size_t size) {
    std::string text;
    while (text.size() < size) text += kAlphabet[random() % kAlphabet.size()];
    return text;
  };
  size_t hits = 0;
  for (size_t round = 0; round < 20'000; ++round) {
    const std::string wanted = random_text(round % 6), bytes = random_text(random() % 70);
    const bool expected = lower_case(bytes).contains(lower_case(wanted));
    hits += expected ? 1 : 0;
    if (TextSearch::of(wanted)->is_in(bytes) != expected) FAIL(wanted << " in " << bytes);
  }
  CHECK((hits > 5'000 && hits < 15'000));
}

TEST_CASE("text search: other alphabets, and the escapes of JSON") {
  CHECK(TextSearch::of("Привет")->is_in("\xff ПРИВЕТ"));
  CHECK(TextSearch::of("zürich")->is_in(R"("Z\u00dcRICH")"));
  CHECK(TextSearch::of("😀")->is_in(R"(\ud83d\ude00)"));
  CHECK(TextSearch::of("a/b <c>")->is_in(R"(a\/b \u003cc\u003e)"));
  CHECK_FALSE(TextSearch::of("é")->is_in(R"(\\u00e9 \u00 \ud83d \)"));
  CHECK_FALSE(TextSearch::of("\xff").ok());
}
