// RowCodec: reads and writes the columns of an Encoding. A row is always a Kind::record with one value of the
// right type for each column, also if the format has no record around a single column.
#pragma once

#include "platform/sql/formats/encoding.h"
#include "platform/streams/record.h"

namespace millrace::sql {

/// For one thread. decode() gives null for the format's own null, such as JSON's `null`. Errors: see Serde.
class RowCodec : public streams::Serde {
 public:
  /// Like decode(), for a record whose headers may name its schema.
  virtual Result<Value> decode_record(ByteView data, record::HeaderRange /*headers*/, Arena& arena) {
    return decode(data, arena);
  }
  /// As serde::Decoder::decode_fields(), for a record without a header that names its schema.
  virtual bool decode_columns(ByteView /*data*/, Arena& /*arena*/, std::span<Value> /*columns*/) {
    return false;
  }
};

/// A RowCodec that writes to a buffer of its own, which is faster than to append to a vector.
class BufferedRowCodec : public RowCodec {
 public:
  Result<ByteView> encode_view(Value value, Bytes& spare) override = 0;
  Status encode(Value value, Bytes& out) final;
};

/// `encoding` has passed check(). If `wanted` is not empty, it says for each column whether it must be decoded;
/// the others may be null. The registry is first used for the first record.
std::unique_ptr<RowCodec> make_codec(const Encoding& encoding, const SchemasPtr& schemas,
                                     const std::vector<bool>& wanted = {});

/// For JSON from a client, which can correct a mistake: it reads without serde::JsonOptions::lenient.
std::unique_ptr<RowCodec> make_strict_json_codec(const SqlType& type);

/// Whether `row` is an unwrapped NULL, or a key whose only column is NULL. Unless Encoding::holds_null, it is written as
/// Kafka's null.
bool is_null_row(const Encoding& encoding, std::span<const Value> row);

bool has_real_column(const Encoding& encoding);
/// For a key: equal DOUBLEs need equal bytes, but 0 has a sign and NaN has many forms.
std::span<const Value> with_canonical_reals(std::span<const Value> columns, Arena& arena);

/// Many columns can share one large value, so the size of the input does not bound that of a row.
inline constexpr size_t kEncodedBytesMax = 128 << 20;
[[gnu::cold, gnu::noinline]] Error row_too_large();
/// For a value that has the bytes of Encoding::null_key().
[[gnu::cold, gnu::noinline]] Error reserved_key();

/// The index in `within` of the field that `type` has at `index`. Fields match by name, and by position if they
/// have none.
std::optional<size_t> index_of_same_field(const SqlType& within, const SqlType& type, size_t index);

// The codecs behind make_codec(). Their values have Encoding::type().
std::unique_ptr<RowCodec> make_internal_codec(SqlType type);
std::unique_ptr<RowCodec> make_reordering_codec(const SqlType& type, const SqlType& stored_type);
std::unique_ptr<RowCodec> make_json_codec(const Encoding& encoding, const std::vector<bool>& wanted);
std::unique_ptr<RowCodec> make_schema_codec(const Encoding& encoding, const SchemasPtr& schemas,
                                            const std::vector<bool>& wanted);

}  // namespace millrace::sql
