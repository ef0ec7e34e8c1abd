// The JSON in which a person edits a stored record, so that the edit changes nothing else.
//
// It is plain JSON (platform/serde/json/codec.h), except that a value of an Avro union with several branches besides null
// is tagged with its branch: {"Refund": {"amount": 5}}. Without the tag, an edit could move it into another branch.
#pragma once

#include "platform/registry/client/record_codec.h"

namespace millrace::registry {

struct EditableJson {
  std::string text;
  /// As in json_lines.h: "tagged", or "schema" for Protobuf's own JSON where plain JSON would lose nanoseconds.
  std::string_view encoding;
  bool is_exact = true;  ///< false if the datum may have fields that its Protobuf schema does not know
};

/// `datum` has no schema tag. Error: invalid_record, if no JSON leads back to its values.
Result<EditableJson> editable_json(const RecordWriter& writer, ByteView datum);

/// As RecordWriter::write_plain(), with tagged unions.
Status write_tagged(const RecordWriter& writer, std::string_view json, Bytes& out);

}  // namespace millrace::registry
