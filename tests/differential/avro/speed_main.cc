// Prints how many small records one core decodes and encodes in a second of CPU time.
#include <cstdio>
#include <ctime>

#include "platform/serde/json/codec.h"
#include "platform/serde/parsed_schema.h"

using namespace millrace;
using namespace millrace::serde;

namespace {

template <class Step>
void measure(const char* format, const char* what, Step step) {
  constexpr int kRecords = 2'000'000;
  const std::clock_t start = std::clock();
  for (int i = 0; i < kRecords; ++i) ASSERT(step().ok());
  const auto microseconds = static_cast<double>(std::clock() - start);
  std::printf("%s, %s: %.1f million records/s\n", format, what, kRecords / microseconds);
}

void measure_format(const char* format, Value value, Encoder& encoder, Decoder& all, Decoder& one) {
  Bytes data;
  Arena arena;
  measure(format, "encode", [&] {
    data.clear();
    return encoder.encode(value, data);
  });
  for (Decoder* decoder : {&all, &one}) {
    measure(format, decoder == &all ? "decode" : "decode one field", [&] {
      arena.reset();
      return decoder->decode(data, arena);
    });
  }
}

}  // namespace

int main() {
  const auto schema = *parse_avro(R"({"type":"record","name":"View","fields":[{"name":"time","type":"long"},
      {"name":"user","type":["null","string"]},{"name":"page","type":"string"},
      {"name":"status","type":"int"},{"name":"seconds","type":"double"}]})",
                                  {});
  const Schema& model = **schema->model();
  const Projection one{.fields = {{.name = "status"}}};
  Arena arena;
  const Value value = arena.record({Value::integer(1700000000000), Value::string("user_1234"),
                                    Value::string("/shop/cart"), Value::integer(200), Value::real(1.25)});
  measure_format("Avro", value, **schema->encoder(), **schema->decoder(), **schema->decoder(one));
  measure_format("JSON", value, *json_encoder(model), *json_decoder(model), *json_decoder(model, one));
}
