// Reads the JSON of produce requests in one pass, without building a tree. All of the text is validated. Keys
// and values are kept as compact JSON, in which numbers and strings are spelled as in the request.
#pragma once

#include <memory>
#include <vector>

#include "client/producer.h"
#include "platform/rest/embedded_format.h"

namespace millrace::rest {

inline constexpr size_t kRequestRecordsMax = 100'000;  // v2
inline constexpr size_t kBatchEntriesMax = 1'000;      // v3
inline constexpr size_t kJsonDepthMax = 200;

/// The body of a v2 request.
struct RecordList {
  Encoding key;
  Encoding value;
  std::vector<client::ProducerRecord> records;
};

/// One record of a v3 request.
struct Entry {
  std::string id;  // only in a batch
  std::optional<Encoding> key;
  std::optional<Encoding> value;
  client::ProducerRecord record;
};

/// Not thread-safe. Errors are those of platform/rest/errors.h.
class JsonReader {
 public:
  JsonReader();
  ~JsonReader();

  Result<RecordList> record_list(std::string_view text);
  Result<Entry> entry(std::string_view text);
  Result<std::vector<Entry>> batch(std::string_view text);
  /// Fails unless `text` is exactly one JSON value; `out` can then end with a part of it.
  Status append_compact(std::string_view text, std::string& out);

 private:
  class Parser;

  const std::unique_ptr<Parser> parser_;
};

}  // namespace millrace::rest
