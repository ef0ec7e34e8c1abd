// The geometric types, and those of PostGIS and pgvector. Shapes become Well-Known Binary (OGC 06-103r4, section 8).
#include <bit>

#include "base/binary/endian.h"
#include "platform/connectors/cdc/postgres/text_format.h"

namespace millrace::connectors::cdc::postgres {
namespace {

enum class WkbType : uint8_t { point = 1, line_string = 2, polygon = 3 };

/// All numbers between punctuation. Two places remain free behind them in the arena, to close a ring.
std::optional<std::span<Value>> numbers_in(std::string_view text, Arena& arena) {
  constexpr std::string_view kPunctuation = "()[]{}<>,:/";
  const auto most = std::ranges::count_if(text, [](char c) { return c == ',' || c == ':' || c == '/'; }) + 1;
  const std::span<Value> numbers = arena.values(static_cast<size_t>(most) + 2);
  size_t count = 0;
  for (size_t at = text.find_first_not_of(kPunctuation); at != text.npos;
       at = text.find_first_not_of(kPunctuation, at)) {
    double number = 0;
    const auto [end, error] = std::from_chars(text.data() + at, text.data() + text.size(), number);
    if (error != std::errc() || count + 2 == numbers.size()) return std::nullopt;
    numbers[count++] = Value::real(number);
    at = static_cast<size_t>(end - text.data());
  }
  return numbers.first(count);
}

/// Little-endian. A polygon has one ring.
Value wkb_of(WkbType type, std::span<const Value> coordinates, Arena& arena) {
  const MutableByteView wkb = arena.allocate(13 + 8 * coordinates.size());
  size_t size = 0;
  const auto put = [&](uint64_t number, int width) {
    for (; width > 0; --width, number >>= 8) wkb[size++] = static_cast<uint8_t>(number);
  };
  put(1, 1);
  put(static_cast<uint64_t>(type), 4);
  if (type == WkbType::polygon) put(1, 4);
  if (type != WkbType::point) put(coordinates.size() / 2, 4);
  for (const Value coordinate : coordinates) put(std::bit_cast<uint64_t>(coordinate.as_real()), 8);
  return Value::bytes(wkb.first(size));
}

Value point_of(std::span<const Value> xy, Arena& arena) {
  return arena.record({xy[0], xy[1], wkb_of(WkbType::point, xy.first(2), arena), Value()});
}

Value shape_of(std::string_view name, WkbType type, std::span<const Value> coordinates, Arena& arena) {
  return arena.record(
      {wkb_of(type, coordinates, arena), Value(), arena.map({Value::string("type"), Value::string(name)})});
}

/// PostGIS's extended WKB: the byte order, the type with a flag for the SRID, the SRID.
std::optional<Value> postgis_of(Syntax syntax, std::string_view text, Arena& arena) {
  const std::optional<Value> wkb = value_of_hex(text, arena);
  if (!wkb || wkb->as_bytes().size() < 9) return std::nullopt;
  const ByteView bytes = wkb->as_bytes();
  const auto number_at = [&](size_t at) {
    const auto number = load_be<uint32_t>(&bytes[at]);
    return static_cast<int32_t>(bytes[0] == 0 ? number : std::byteswap(number));
  };
  const Value srid = (number_at(1) & 0x20000000) != 0 ? Value::integer(number_at(5)) : Value();
  return syntax == Syntax::geography ? arena.record({*wkb, srid}) : arena.record({*wkb, srid, Value()});
}

/// `{1:0.5,3:2}/5`
std::optional<Value> sparse_vector_of(std::span<Value> numbers, Arena& arena) {
  if (numbers.size() % 2 == 0) return std::nullopt;
  for (size_t i = 0; i < numbers.size(); i += 2) {
    const double index = numbers[i].as_real();
    if (!(index >= 0 && index <= INT16_MAX)) return std::nullopt;  // Debezium's schema has 16 bits
    numbers[i] = Value::integer(static_cast<int64_t>(index));
  }
  return arena.record({numbers.back(), Value::map(numbers.first(numbers.size() - 1))});
}

}  // namespace

std::optional<Value> decode_geometry(Syntax syntax, std::string_view text, Arena& arena) {
  if (syntax == Syntax::geometry || syntax == Syntax::geography) return postgis_of(syntax, text, arena);
  const auto parsed = numbers_in(text, arena);
  if (!parsed) return std::nullopt;
  std::span<Value> n = *parsed;
  if (syntax == Syntax::vector || syntax == Syntax::half_vector) return Value::array(n);
  if (syntax == Syntax::sparse_vector) return sparse_vector_of(n, arena);
  if (syntax == Syntax::point && n.size() == 2) return point_of(n, arena);
  if (syntax == Syntax::line && n.size() == 3) return Value::record(n);
  if (syntax == Syntax::circle && n.size() == 3) return arena.record({point_of(n, arena), n[2]});
  if (n.empty() || n.size() % 2 != 0) return std::nullopt;
  if (syntax == Syntax::segment) return shape_of("lseg", WkbType::line_string, n, arena);
  if (syntax == Syntax::box && n.size() == 4) {
    const Value ring[] = {n[0], n[1], n[0], n[3], n[2], n[3], n[2], n[1], n[0], n[1]};
    return shape_of("box", WkbType::polygon, ring, arena);
  }
  if (syntax == Syntax::path) {
    const Value closed = Value::string(text.starts_with('[') ? "false" : "true");
    return arena.record(
        {wkb_of(WkbType::line_string, n, arena), Value(),
         arena.map({Value::string("type"), Value::string("path"), Value::string("closed"), closed})});
  }
  if (syntax != Syntax::polygon) return std::nullopt;
  if (n[0] != n[n.size() - 2] || n[1] != n.back()) {
    n = {n.data(), n.size() + 2};
    std::ranges::copy(n.first(2), n.end() - 2);
  }
  return shape_of("polygon", WkbType::polygon, n, arena);
}

}  // namespace millrace::connectors::cdc::postgres
