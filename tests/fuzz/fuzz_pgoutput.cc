// The first byte chooses a message of PostgreSQL's replication stream, an offset, or a type. For a type, the second
// byte has the modes and the rest is the text of a value, and of a default.
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/connectors/cdc/postgres/column_type.h"
#include "platform/connectors/cdc/postgres/options.h"
#include "platform/connectors/cdc/postgres/position.h"

using namespace millrace;
using namespace millrace::connectors::cdc;
using namespace millrace::connectors::cdc::postgres;

namespace {

const std::vector<std::string_view> kTypeNames = split_list(
    "bool,int8,float4,float8,numeric,money,text,uuid,bytea,bit,date,time,timetz,timestamp,timestamptz,"
    "interval,hstore,"
    "point,line,circle,box,lseg,path,polygon,geometry,geography,vector,halfvec,sparsevec,unknown");

void decode_value(std::string_view name, uint8_t choice, std::string_view text) {
  const bool as_text = (choice & 1) != 0;
  const service::Settings given({{"database.hostname", "h"},
                                 {"database.user", "u"},
                                 {"database.dbname", "d"},
                                 {"topic.prefix", "p"},
                                 {"decimal.handling.mode", as_text ? "string" : "precise"},
                                 {"time.precision.mode", as_text             ? "isostring"
                                                         : (choice & 2) != 0 ? "nanoseconds"
                                                                             : "adaptive"}});
  connect::Schemas schemas;
  const TypeModes modes(*service::Options::read(kOptions, given), schemas, "adaptive");
  const CatalogTypes catalog{{1, {.name = std::string(name)}}, {2, {.name = "array", .element = 1}}};
  constexpr int32_t kModifiers[] = {-1, 1, 3, (10 << 16) + 6};
  const ColumnType type = *ColumnType::of((choice & 4) != 0 ? 2 : 1, kModifiers[choice >> 3 & 3], catalog,
                                          {.hstore_is_map = as_text, .interval_is_text = as_text}, modes);
  Arena arena;
  ASSERT(!type.zero(arena).is_null());
  const serde::Kind kind = type.schema(modes)->non_null().kind();
  const Result<Value> decoded = decode_text(type.format, text, arena);
  for (const Value value :
       {decoded.ok() ? *decoded : Value(), type.default_of(text, arena), type.placeholder(text, arena)})
    ASSERT(arena.clone(value).is_null() || value.kind() == kind);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const ByteView rest(data + 1, size - 1);
  if (data[0] < kTypeNames.size()) {
    decode_value(kTypeNames[data[0]], rest[0], as_text(rest.subspan(1)));
  } else if (data[0] == 0xff) {
    const Result<serde::Json> offset = serde::parse_json(as_text(rest));
    if (!offset.ok()) return 0;
    if (const Result<Position> position = Position::of_offset(*offset); position.ok())
      ASSERT(Position::of_offset(position->offset(false))->complete == position->complete);
  } else {
    Message message;
    // A message is whole or refused, so no part of a valid one is valid.
    if (decode_message(rest, message).ok())
      ASSERT(!decode_message(rest.first(rest.size() - 1), message).ok());
  }
  return 0;
}
