// The readers of an Iceberg table's files, which other programs write. Five bytes choose a frame, two damage it, and the
// others are a Parquet page or an Avro block in it. The only error must be `corrupt`.
#include "platform/connectors/formats/avro_file.h"
#include "support/parquet_page.h"

using namespace millrace;
using namespace millrace::connectors;

namespace {

std::string avro_file(uint8_t codec, int64_t count, std::string_view block) {
  record::Codecs codecs;
  std::string file =
      AvroFileWriter(std::array{"null", "deflate", "snappy", "zstandard"}[codec % 4], -1, codecs)
          .header({{"avro.schema", R"(["null","long",{"type":"map","values":"bytes"}])"}});
  const std::string marker(16, 'm');  // the writer's is random
  file.replace(file.size() - marker.size(), marker.size(), marker);
  append_avro_long(count, file);
  append_avro_bytes(block, file);
  return file + marker;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 7) return 0;
  const parquet::HandMadePage page{.bytes = as_text({data + 7, size - 7}),
                                   .count = data[1],
                                   .physical = data[2] % 8,
                                   .encoding = data[3] % 10,
                                   .codec = data[4] % 8,
                                   .optional = (data[0] & 2) != 0,
                                   .version_2 = (data[0] & 4) != 0};
  const bool is_avro = (data[0] & 1) != 0;
  std::string file = is_avro ? avro_file(data[4], page.count, page.bytes) : page.file();
  file[data[5] % file.size()] ^= static_cast<char>(data[6]);
  const ErrorCode code =
      is_avro ? read_avro_file(file, [](const serde::Schema&, serde::Value) { return Status(); }).code()
              : parquet::count_rows(file).code();
  ASSERT(code == ErrorCode::none || code == ErrorCode::corrupt);
  return 0;
}
