#include "platform/connectors/cdc/mysql/tables/ddl_tokens.h"

#include <fmt/format.h>

#include "base/strings/hex.h"
#include "base/strings/text.h"

namespace millrace::connectors::cdc::mysql {
namespace {

bool is_name_byte(char c) {
  return (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z') || c == '_' || c == '$' ||
         (c & 0x80) != 0;
}

size_t digits_end(std::string_view text, size_t from) {
  return std::min(text.size(), text.find_first_not_of("0123456789", from));
}

/// The value of the digits after x or b.
std::optional<std::string> literal_bytes(char base, std::string digits) {
  if (base == 'x') return bytes_of_hex(digits.insert(0, digits.size() % 2, '0'));
  if (base != 'b' || digits.find_first_not_of("01") != std::string::npos) return std::nullopt;
  digits.insert(0, (8 - digits.size() % 8) % 8, '0');
  std::string bytes;
  for (size_t at = 0; at < digits.size(); at += 8)
    bytes += static_cast<char>(
        parse_integer<uint8_t>(std::string_view(digits).substr(at, 8), 0, 255, 2).value_or(0));
  return bytes;
}

}  // namespace

const DdlToken& DdlTokens::peek(size_t ahead) {
  while (ahead_.size() <= ahead) ahead_.push_back(read());
  return ahead_[ahead];
}

DdlToken DdlTokens::take() {
  peek();
  DdlToken token = std::move(ahead_.front());
  ahead_.pop_front();
  return token;
}

size_t DdlTokens::match(std::string_view phrase) {
  size_t count = 0;
  while (!phrase.empty()) {
    const DdlToken& token = peek(count++);
    if ((token.kind != DdlToken::Kind::word && token.kind != DdlToken::Kind::symbol) ||
        !same_name(token.text, take_until(phrase, ' ')))
      return 0;
  }
  return count;
}

bool DdlTokens::is(std::string_view phrase) {
  return match(phrase) > 0;
}

bool DdlTokens::accept(std::string_view phrase) {
  const size_t count = match(phrase);
  for (size_t i = 0; i < count; ++i) ahead_.pop_front();
  return count > 0;
}

bool DdlTokens::accept_any(std::initializer_list<std::string_view> phrases) {
  for (const std::string_view phrase : phrases) {
    if (accept(phrase)) return true;
  }
  return false;
}

void DdlTokens::expect(std::string_view phrase) {
  if (!accept(phrase)) fail(phrase);
}

std::string DdlTokens::name() {
  using enum DdlToken::Kind;
  if (const DdlToken::Kind kind = peek().kind; kind != word && kind != quoted && kind != string)
    fail("a name");
  return take().text;
}

int32_t DdlTokens::integer() {
  const std::optional<int64_t> number = parse_integer(peek().text, 0);
  if (!number) fail("a number");
  take();
  return static_cast<int32_t>(std::min<int64_t>(number.value_or(0), INT32_MAX));
}

void DdlTokens::skip() {
  size_t depth = 0;
  do {
    if (at_end()) return fail("more");
    if (is("(")) ++depth;
    if (is(")") && depth > 0) --depth;
    take();
  } while (depth > 0);
}

void DdlTokens::skip_item() {
  while (!at_item_end()) skip();
}

void DdlTokens::fail(std::string_view expected) {
  if (status_.ok()) {
    // A string may be a password.
    const bool is_shown =
        !ahead_.empty() && ahead_[0].kind != DdlToken::Kind::string && !ahead_[0].text.empty();
    status_ =
        Error(ErrorCode::parse_error,
              fmt::format("expected {}{}", expected, is_shown ? " at " + bounded_text(ahead_[0].text) : ""));
  }
  rest_ = {};
  for (DdlToken& token : ahead_) token = {};
}

void DdlTokens::skip_blanks() {
  const auto skip_past = [&](std::string_view end) {
    const size_t at = rest_.find(end);
    rest_.remove_prefix(at == std::string_view::npos ? rest_.size() : at + end.size());
  };
  while (!rest_.empty()) {
    if (static_cast<uint8_t>(rest_[0]) <= ' ' || rest_[0] == ';') {
      rest_.remove_prefix(1);
    } else if (rest_[0] == '#' ||
               (rest_.starts_with("--") && (rest_.size() == 2 || static_cast<uint8_t>(rest_[2]) <= ' '))) {
      skip_past("\n");
    } else if (in_versioned_comment_ && take_prefix(rest_, "*/")) {
      in_versioned_comment_ = false;
    } else if (take_prefix(rest_, "/*")) {
      const bool is_own = dialect_.server.is_mariadb && take_prefix(rest_, "M!");
      if (is_own || take_prefix(rest_, "!")) {
        const size_t digits = digits_end(rest_, 0) < 5 ? 0 : std::min<size_t>(digits_end(rest_, 0), 6);
        const int64_t version = parse_integer(rest_.substr(0, digits)).value_or(0);
        rest_.remove_prefix(digits);
        // MariaDB skips what is meant for MySQL 5.7 and later.
        const bool is_foreign = dialect_.server.is_mariadb && !is_own && version >= 50700 && version <= 99999;
        if (version <= dialect_.server.number && !is_foreign) {
          in_versioned_comment_ = true;
          continue;
        }
      }
      skip_past("*/");
    } else {
      return;
    }
    after_name_ = after_dot_ = false;
  }
}

DdlToken DdlTokens::read() {
  using enum DdlToken::Kind;
  skip_blanks();
  if (rest_.empty()) return {};
  const std::string_view rest = rest_;
  const char first = rest[0];
  DdlToken token;
  if (first == '`' || first == '\'' || first == '"') {
    token = read_quoted();
  } else if (is_name_byte(first) || (first == '.' && !after_name_ && digits_end(rest_, 1) > 1)) {
    token = read_word_or_number();
  } else {
    token = {symbol, std::string(1, first)};
    rest_.remove_prefix(1);
  }
  token.rest = rest;
  after_dot_ = token.kind == symbol && first == '.';
  after_name_ = token.kind == word || token.kind == quoted;
  return token;
}

DdlToken DdlTokens::read_quoted() {
  const char quote = rest_[0];
  const bool is_name = quote == '`' || (quote == '"' && dialect_.has(DdlDialect::kAnsiQuotes));
  DdlToken token{is_name ? DdlToken::Kind::quoted : DdlToken::Kind::string};
  for (size_t at = 1; at < rest_.size(); ++at) {
    char c = rest_[at];
    const bool has_next = at + 1 < rest_.size();
    if (c == quote) {
      if (!has_next || rest_[at + 1] != quote) {
        rest_.remove_prefix(at + 1);
        return token;
      }
      ++at;
    } else if (c == '\\' && has_next && !is_name && !dialect_.has(DdlDialect::kNoBackslashEscapes)) {
      c = rest_[++at];
      if (c == '%' || c == '_') token.text += '\\';
      if (const size_t escape = std::string_view("0bnrtZ").find(c); escape != std::string_view::npos)
        c = "\0\b\n\r\t\x1a"[escape];
    }
    token.text += c;
  }
  fail("a closing quote");
  return {};
}

DdlToken DdlTokens::read_word_or_number() {
  using enum DdlToken::Kind;
  size_t size = 0;
  while (size < rest_.size() && is_name_byte(rest_[size])) ++size;

  size_t numeral = after_dot_ ? 0 : digits_end(rest_, 0);
  if (!after_dot_ && rest_.substr(numeral).starts_with('.')) numeral = digits_end(rest_, numeral + 1);
  if (numeral > 0 && numeral + 1 < rest_.size() && (rest_[numeral] | 32) == 'e') {
    const size_t exponent = numeral + (rest_[numeral + 1] == '-' || rest_[numeral + 1] == '+' ? 2 : 1);
    if (digits_end(rest_, exponent) > exponent) numeral = digits_end(rest_, exponent);
  }
  DdlToken token{numeral >= size ? number : word, std::string(rest_.substr(0, std::max(numeral, size)))};
  rest_.remove_prefix(token.text.size());
  if (token.kind == number) return token;

  const char letter = static_cast<char>(token.text[0] | 32);
  std::optional<std::string> value;
  if (size == 1 && rest_.starts_with('\'') && (letter == 'n' || letter == 'x' || letter == 'b')) {
    token = read_quoted();
    value = literal_bytes(letter, token.text);
  } else if (size > 2 && token.text[0] == '0' && !after_dot_) {
    value = literal_bytes(token.text[1], token.text.substr(2));
  }
  return value ? DdlToken{bytes, *value} : token;
}

}  // namespace millrace::connectors::cdc::mysql
