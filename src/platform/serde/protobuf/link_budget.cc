#include "platform/serde/protobuf/link_budget.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::serde::protobuf {
namespace {

constexpr size_t kFullNameBytesMax = 1024;
constexpr size_t kElementsMax = 100'000;
constexpr size_t kMessagesMax = 5'000;
constexpr size_t kFieldsMax = 10'000;
constexpr size_t kComparisonsMax = 2'000'000;
constexpr size_t kOptionFieldsMax = 10'000'000;

Status within(size_t count, size_t max, std::string_view what) {
  if (count <= max) return {};
  return Error(ErrorCode::limit_exceeded, fmt::format("the schema has more than {} {}", max, what));
}

}  // namespace

Status LinkBudget::take(const pb::FileDescriptorProto& file) {
  TRY(inspect(file, file.package().size()));
  return within(option_messages_ * widest_message_, kOptionFieldsMax, "fields in the values of options");
}

// Visits every element of a FileDescriptorProto by reflection.
Status LinkBudget::inspect(const pb::Message& node, size_t scope_bytes) {
  TRY(within(++elements_, kElementsMax, "elements"));
  const pb::Reflection& reflection = *node.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(node, &fields);
  size_t ranges = 0;
  size_t members = 0;
  for (const pb::FieldDescriptor* field : fields) {
    const std::string& name = field->name();
    if (name == "name") scope_bytes += reflection.GetString(node, field).size() + 1;
    TRY(within(scope_bytes, kFullNameBytesMax, "bytes in a full name"));
    const int count = field->is_repeated() ? reflection.FieldSize(node, field) : 0;
    TRY(within(static_cast<size_t>(count), kFieldsMax, "entries in one list"));
    (name.ends_with("_range") ? ranges : members) += static_cast<size_t>(count);
    if (name == "field") widest_message_ = std::max(widest_message_, static_cast<size_t>(count));
    if (name == "uninterpreted_option") {
      for (int i = 0; i < count; ++i) {
        const auto& option =
            static_cast<const pb::UninterpretedOption&>(reflection.GetRepeatedMessage(node, field, i));
        if (option.has_aggregate_value()) ++option_messages_;
        option_messages_ += static_cast<size_t>(std::ranges::count(option.aggregate_value(), '{'));
        comparisons_ += static_cast<size_t>(i);
      }
    } else if (field->message_type() != nullptr) {
      if (!field->is_repeated()) TRY(inspect(reflection.GetMessage(node, field), scope_bytes));
      for (int i = 0; i < count; ++i)
        TRY(inspect(reflection.GetRepeatedMessage(node, field, i), scope_bytes));
    }
  }
  if (node.GetDescriptor() == pb::DescriptorProto::descriptor())
    TRY(within(++messages_, kMessagesMax, "messages"));
  comparisons_ += ranges * (ranges + members);
  return within(comparisons_, kComparisonsMax, "pairs of ranges or options");
}

}  // namespace millrace::serde::protobuf
