#include "cli/records/record_format.h"

#include "base/strings/text.h"
#include "cli/output/terminal.h"

namespace millrace::cli {
namespace {

constexpr std::string_view kLetters = "tpokshTKS";

Error format_error(size_t position, const std::string& what) {
  return Error(ErrorCode::invalid_argument,
               "format string, character " + std::to_string(position + 1) + ": " + what);
}

void append_bytes(std::string& out, const std::optional<Bytes>& bytes) {
  if (bytes) out += as_text(*bytes);
}

int64_t length_of(const std::optional<Bytes>& bytes) {
  return bytes ? static_cast<int64_t>(bytes->size()) : -1;
}

}  // namespace

Result<RecordFormat> RecordFormat::parse(std::string_view text) {
  RecordFormat format;
  std::string literal;
  const auto end_literal = [&] {
    if (!literal.empty()) format.pieces_.push_back({0, std::move(literal)});
    literal.clear();
  };
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c != '%' && c != '\\') {
      literal += c;
      continue;
    }
    if (i + 1 == text.size()) return format_error(i, std::string("nothing follows ") + c);
    const char next = text[++i];
    if (c == '%') {
      if (next == '%') {
        literal += '%';
      } else if (kLetters.contains(next)) {
        end_literal();
        format.pieces_.push_back({next, {}});
      } else {
        return format_error(i - 1,
                            std::string("%") + next + " is unknown; use %t %p %o %k %s %h %T %K %S %%");
      }
      continue;
    }
    switch (next) {
      case 'n':
        literal += '\n';
        break;
      case 't':
        literal += '\t';
        break;
      case 'r':
        literal += '\r';
        break;
      case '0':
        literal += '\0';
        break;
      case '\\':
        literal += '\\';
        break;
      case 'x': {
        const std::string_view digits = text.substr(i + 1, 2);
        const auto code = parse_integer<uint8_t>(digits, 0, UINT8_MAX, 16);
        if (digits.size() != 2 || !code) {
          return format_error(i - 1, "\\x needs two hexadecimal digits");
        }
        literal += static_cast<char>(*code);
        i += 2;
        break;
      }
      default:
        return format_error(i - 1, std::string("\\") + next + " is unknown; use \\n \\t \\r \\0 \\\\ \\xNN");
    }
  }
  end_literal();
  return format;
}

void RecordFormat::append(std::string& out, const client::ConsumedRecord& record) const {
  for (const Piece& piece : pieces_) {
    switch (piece.letter) {
      case 0:
        out += piece.text;
        break;
      case 't':
        out += record.topic;
        break;
      case 'p':
        out += std::to_string(record.partition);
        break;
      case 'o':
        out += std::to_string(record.offset);
        break;
      case 'k':
        append_bytes(out, record.key);
        break;
      case 's':
        append_bytes(out, record.value);
        break;
      case 'T':
        out += std::to_string(record.timestamp_ms);
        break;
      case 'K':
        out += std::to_string(length_of(record.key));
        break;
      case 'S':
        out += std::to_string(length_of(record.value));
        break;
      case 'h':
        for (size_t i = 0; i < record.headers.size(); ++i) {
          if (i > 0) out += ',';
          out += record.headers[i].first + "=";
          append_bytes(out, record.headers[i].second);
        }
        break;
      default:
        ASSERT(false);
    }
  }
}

std::string record_json(const client::ConsumedRecord& record, const registry::JsonParts& embedded) {
  std::string line;
  registry::append_record_json(record, embedded, line);
  line += '\n';
  return line;
}

bool is_record_json(std::string_view line) {
  if (!line.starts_with("{\"topic\":")) return false;
  registry::JsonLine object;
  return object.parse(line).ok() && !object.json("timestamp_type").empty() &&
         registry::JsonLineReader().read(object).ok();
}

}  // namespace millrace::cli
