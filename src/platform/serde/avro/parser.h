// Reads Avro schemas (specification 1.12). The other functions of this folder take only Schemas from here.
//
// So that the text can be written again, the properties also keep "logicalType", "precision" and "scale", the
// "default" and "order" of a field, and the "type" of an error.
#pragma once

#include <set>

#include "platform/serde/parsed_schema.h"

namespace millrace::serde::avro {

struct Document {
  SchemaPool pool;
  const Schema* root = nullptr;
  std::set<const Schema*> imported;  ///< the named types that references define
  /// The first name or default that Java's strict parser refuses, as registries do in new schemas.
  Status flaw;
};

/// PARSE_ERROR or LIMIT_EXCEEDED. A default that does not fit its field is accepted, because registries hold
/// many such schemas, but the field gets no Field::default_value.
Result<Document> parse_document(std::string_view text, std::span<const Reference> references = {});

}  // namespace millrace::serde::avro
