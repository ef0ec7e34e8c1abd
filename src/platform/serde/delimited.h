// Delimited text (ksqlDB's DELIMITED): one line of RFC 4180 for a record of scalars. An empty column is null.
// Scalars are written as scalar_text.h describes.
#pragma once

#include <memory>

#include "platform/serde/codec.h"

namespace millrace::serde {

struct DelimitedStyle {
  char delimiter = ',';
  /// As ksqlDB with Apache Commons CSV 1.4: it quotes more columns, "" is null, the first line is the record, and
  /// every word but "true" is false. Otherwise only what must be is quoted, and "" is the empty string.
  bool commons_csv = true;
};

// INVALID_ARGUMENT unless `schema` is a record of scalars, or if the delimiter is a quote or a line break.
Result<std::unique_ptr<Decoder>> delimited_decoder(const Schema& schema, const Projection& projection = {},
                                                   DelimitedStyle style = {});
Result<std::unique_ptr<Encoder>> delimited_encoder(const Schema& schema, DelimitedStyle style = {});

}  // namespace millrace::serde
