// The messages of a File in the data model (docs/internals/data-model.md). A record has the fields of its message, in the
// same order.
#pragma once

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

/// Builds schemas on demand, for one thread at a time. Schemas that were returned do not change.
class Model {
 public:
  explicit Model(const File& file) : file_(file) {}

  const Schema* of(const pb::Descriptor& type);

 private:
  /// A record whose fields may still be missing.
  const Schema* declare(const pb::Descriptor& type);
  Field field_of(const pb::FieldDescriptor& field);
  /// The type of one value of a field, whatever its label is.
  const Schema* item_of(const pb::FieldDescriptor& field);
  const Schema* message_of(const pb::FieldDescriptor& field);
  const Schema* enum_of(const pb::EnumDescriptor& type);

  const File& file_;
  SchemaPool pool_;
  std::map<std::string_view, Schema*> named_;
  std::vector<const pb::Descriptor*> unfinished_;
};

/// `schema` is Model::of() the type of `prototype`.
std::unique_ptr<Decoder> make_decoder(const Schema& schema, std::unique_ptr<pb::Message> prototype,
                                      const Projection& projection);
std::unique_ptr<Encoder> make_encoder(const Schema& schema, std::unique_ptr<pb::Message> prototype);

/// The value of a field that is no message; `index` selects an item of a repeated field.
Value scalar_value(const pb::Message& message, const pb::FieldDescriptor& field, int index, Arena& arena);
/// Sets a singular field, or adds an item to a repeated one. `value` has the kind that the field needs.
Status put_scalar(pb::Message& message, const pb::FieldDescriptor& field, Value value);
/// For a field that is about to be set: the library would silently clear the other field of its oneof.
Status check_oneof_is_free(const pb::Message& message, const pb::FieldDescriptor& field);

}  // namespace millrace::serde::protobuf
