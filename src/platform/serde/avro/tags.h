// The tags of an Avro schema. A record's path is its full name, and a field's path adds the field's name.
#pragma once

#include <span>

#include "platform/serde/tags.h"

namespace millrace::serde::avro {

// `text` is one of printer.h.
std::vector<TaggedEntity> tags_of(const std::string& text);
/// A path may leave out the namespace. Error: INVALID_ARGUMENT.
Result<std::string> with_changed_tags(const std::string& text, std::span<const TagChange> changes);

}  // namespace millrace::serde::avro
