// Avro's binary encoding. Decoded strings and bytes refer to the input. As in Java, decoding does not check that
// a string is UTF-8; validate_binary() does.
#pragma once

#include "platform/serde/codec.h"

namespace millrace::serde::avro {

/// Reads data of `writer` as values of `reader`, which can be the same. If the two are not compatible, only
/// the records that have an unreadable part fail.
std::unique_ptr<Decoder> binary_decoder(const Schema& reader, const Schema& writer,
                                        const Projection& projection = {});
std::unique_ptr<Encoder> binary_encoder(const Schema& schema);

/// Allocates no memory for valid data.
Status validate_binary(const Schema& schema, ByteView data);

/// Between a value of a bytes or fixed type, which can be a decimal, and its content.
Result<Value> value_of_content(const Schema& schema, ByteView content);
Result<ByteView> content_of_value(const Schema& schema, Value value, Arena& arena);

}  // namespace millrace::serde::avro
