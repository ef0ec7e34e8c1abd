#include "platform/serde/protobuf/compatibility.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>

namespace millrace::serde::protobuf {
namespace {

// One type for each set of types that share an encoding.
pb::FieldDescriptor::Type encoding_of(const pb::FieldDescriptor& field) {
  using F = pb::FieldDescriptor;
  switch (field.type()) {
    case F::TYPE_INT32:
    case F::TYPE_UINT32:
    case F::TYPE_UINT64:
    case F::TYPE_BOOL:
    case F::TYPE_ENUM:
      return F::TYPE_INT64;
    case F::TYPE_SINT32:
      return F::TYPE_SINT64;
    case F::TYPE_SFIXED32:
      return F::TYPE_FIXED32;
    case F::TYPE_SFIXED64:
      return F::TYPE_FIXED64;
    case F::TYPE_STRING:
      return F::TYPE_BYTES;
    default:
      return field.type();
  }
}

std::string_view kind_of(const pb::FieldDescriptor& field) {
  return field.is_map() ? "map" : field.message_type() != nullptr ? field.type_name() : "scalar";
}

std::string name_in_package(const pb::Descriptor& type) {
  const size_t package = type.file()->package().size();
  return type.full_name().substr(package == 0 ? 0 : package + 1);
}

class FileComparison {
 public:
  std::vector<Incompatibility> run(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) {
    if (reader.package() != writer.package()) {
      found_.push_back({"PACKAGE_CHANGED", "#/",
                        fmt::format("the package is '{}' in the reader and '{}' in the writer",
                                    reader.package(), writer.package())});
    }
    for (int i = 0; i < writer.message_type_count(); ++i)
      declared(reader.FindMessageTypeByName(writer.message_type(i)->name()), *writer.message_type(i));
    // The queue grows meanwhile. It replaces a recursion, because message types can refer to each other.
    for (size_t i = 0; i < queue_.size(); ++i) messages(*queue_[i].first, *queue_[i].second);
    return std::move(found_);
  }

 private:
  static constexpr size_t kReportedMax = 100;
  using Pair = std::pair<const pb::Descriptor*, const pb::Descriptor*>;

  void report(const char* rule, const pb::Descriptor& type, const std::string& member, std::string message) {
    if (found_.size() == kReportedMax) return;
    std::string path = fmt::format("#/{}{}{}", name_in_package(type), member.empty() ? "" : "/", member);
    std::replace(path.begin(), path.end(), '.', '/');
    found_.push_back({rule, std::move(path), std::move(message)});
  }
  void report(const char* rule, const pb::FieldDescriptor& field, std::string_view problem) {
    report(rule, *field.containing_type(), std::to_string(field.number()),
           fmt::format("the field '{}' (number {}) {}", field.full_name(), field.number(), problem));
  }
  void differs(const char* rule, const pb::FieldDescriptor& field, std::string_view read,
               std::string_view written) {
    report(rule, field, fmt::format("is {} in the reader and {} in the writer", read, written));
  }

  void enqueue(const pb::Descriptor* reader, const pb::Descriptor* writer) {
    if (seen_.emplace(reader, writer).second) queue_.emplace_back(reader, writer);
  }

  void declared(const pb::Descriptor* reader, const pb::Descriptor& writer) {
    // The entry types that the compiler generates for maps are compared through their fields.
    if (writer.options().map_entry()) return;
    if (reader == nullptr)
      return report("MESSAGE_REMOVED", writer, "",
                    fmt::format("the reader lacks the message '{}'", writer.full_name()));
    enqueue(reader, &writer);
    for (int i = 0; i < writer.nested_type_count(); ++i)
      declared(reader->FindNestedTypeByName(writer.nested_type(i)->name()), *writer.nested_type(i));
  }

  void messages(const pb::Descriptor& reader, const pb::Descriptor& writer) {
    // The reader's oneofs by the writer's. A oneof that was renamed is known by a member.
    std::map<const pb::OneofDescriptor*, const pb::OneofDescriptor*> successors;
    for (int i = 0; i < reader.field_count(); ++i) {
      const pb::FieldDescriptor& read = *reader.field(i);
      const pb::FieldDescriptor* written = writer.FindFieldByNumber(read.number());
      if (read.is_required() && (written == nullptr || !written->is_required()))
        report("REQUIRED_FIELD_ADDED", read, "is required only by the reader");
      if (written == nullptr) continue;
      fields(read, *written);
      if (const pb::OneofDescriptor* oneof = read.real_containing_oneof())
        successors[written->real_containing_oneof()] = oneof;
    }
    for (int i = 0; i < writer.field_count(); ++i) {
      const pb::FieldDescriptor& written = *writer.field(i);
      if (reader.FindFieldByNumber(written.number()) != nullptr) continue;
      if (written.is_required())
        report("REQUIRED_FIELD_REMOVED", written, "is required, but the reader lacks it");
      const pb::OneofDescriptor* oneof = written.real_containing_oneof();
      if (oneof == nullptr) continue;
      const pb::OneofDescriptor* kept = successors[oneof];
      if (kept == nullptr) kept = reader.FindOneofByName(oneof->name());
      if (kept != nullptr)
        report("ONEOF_FIELD_REMOVED", written,
               fmt::format("is missing in the reader's oneof '{}'", kept->name()));
    }
    for (int i = 0; i < reader.real_oneof_decl_count(); ++i) exclusive(*reader.oneof_decl(i), writer);
  }

  void fields(const pb::FieldDescriptor& read, const pb::FieldDescriptor& written) {
    if (kind_of(read) != kind_of(written))
      return differs("FIELD_KIND_CHANGED", read, kind_of(read), kind_of(written));
    if (const pb::Descriptor* type = read.message_type()) {
      const pb::Descriptor* other = written.message_type();
      // The name of a map's entry type follows from the field's name, which may change.
      if (read.is_map() || name_in_package(*type) == name_in_package(*other)) return enqueue(type, other);
      return differs("FIELD_NAMED_TYPE_CHANGED", read, type->full_name(), other->full_name());
    }
    if (encoding_of(read) != encoding_of(written))
      return differs("FIELD_SCALAR_KIND_CHANGED", read, read.type_name(), written.type_name());
    // Repeated numbers may be packed, which a singular field cannot read. Strings and messages never are, so
    // for them the label may change.
    if (read.is_packable() != written.is_packable()) {
      differs("FIELD_NUMERIC_LABEL_CHANGED", read, read.is_repeated() ? "repeated" : "singular",
              written.is_repeated() ? "repeated" : "singular");
    }
  }

  // The reader keeps one member of a oneof, so the writer must be unable to set two.
  void exclusive(const pb::OneofDescriptor& oneof, const pb::Descriptor& writer) {
    size_t independent = 0;
    std::set<const pb::OneofDescriptor*> origins;
    std::vector<std::string> names;
    for (int i = 0; i < oneof.field_count(); ++i) {
      const pb::FieldDescriptor* written = writer.FindFieldByNumber(oneof.field(i)->number());
      if (written == nullptr) continue;
      const pb::OneofDescriptor* origin = written->real_containing_oneof();
      if (origin == nullptr) ++independent;
      if (origin == nullptr || origins.insert(origin).second) names.push_back(written->name());
    }
    if (names.size() < 2) return;
    report(independent > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
           *oneof.containing_type(), oneof.name(),
           fmt::format("the writer can set both '{}' and '{}', which are in the reader's oneof '{}'",
                       names[0], names[1], oneof.full_name()));
  }

  std::vector<Incompatibility> found_;
  std::vector<Pair> queue_;
  std::set<Pair> seen_;
};

}  // namespace

std::vector<Incompatibility> compare_files(const pb::FileDescriptor& reader,
                                           const pb::FileDescriptor& writer) {
  return FileComparison().run(reader, writer);
}

}  // namespace millrace::serde::protobuf
