// Values in the typed JSON of Neo4j's Query API: {"$type":"Integer","_value":"17"}. In its plain JSON, times and bytes
// would become strings.
#pragma once

#include "platform/connect/api/record.h"

namespace millrace::connectors::neo4j {

/// Each is followed by the members or elements, and by "}}" or "]}".
inline constexpr std::string_view kMapStart = R"({"$type":"Map","_value":{)";
inline constexpr std::string_view kListStart = R"({"$type":"List","_value":[)";

/// `out` has the text of one record. Neo4j has no decimals: one becomes an integer or a float, if that keeps its digits.
/// Error: invalid_record.
Status append_typed(connect::Datum datum, std::string& out, int depth = 0);

}  // namespace millrace::connectors::neo4j
