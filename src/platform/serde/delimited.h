// Delimited text (ksqlDB's DELIMITED): one line of RFC 4180 for a record of scalars. An empty column is null.
// Scalars are written as scalar_text.h describes. An empty string is "". As with Apache Commons CSV 1.4 in ksqlDB,
// more columns are quoted than must be.
#pragma once

#include <memory>

#include "platform/serde/codec.h"

namespace millrace::serde {

// INVALID_ARGUMENT unless `schema` is a record of scalars, or if the delimiter is a quote or a line break.
Result<std::unique_ptr<Decoder>> delimited_decoder(const Schema& schema, const Projection& projection = {},
                                                   char delimiter = ',');
Result<std::unique_ptr<Encoder>> delimited_encoder(const Schema& schema, char delimiter = ',');

}  // namespace millrace::serde
