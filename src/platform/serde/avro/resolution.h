// Avro's schema resolution: which part of a reader's schema reads which part of a writer's, and whether all
// data can be read. The verdict is that of Java's SchemaCompatibility.
#pragma once

#include "platform/serde/parsed_schema.h"

namespace millrace::serde::avro {

/// Whether the types and names match or the writer's type can be promoted. Elements are not compared.
bool matches(const Schema& reader, const Schema& writer);
/// For each field or symbol of `wanted`, the index of the one in `offered` that has its name or else an alias.
std::vector<std::optional<size_t>> match_fields(const Schema& wanted, const Schema& offered);

/// Each list is cut after 100 entries.
struct Verdict {
  std::vector<Incompatibility> errors;
  std::vector<Incompatibility> warnings;
};

/// A comparison that takes too many steps gives the error SCHEMA_TOO_COMPLEX.
Verdict compare(const Schema& reader, const Schema& writer);
/// The branch of the union `reader` for data of `writer`, which is not a union.
std::optional<size_t> choose_branch(const Schema& reader, const Schema& writer);

}  // namespace millrace::serde::avro
