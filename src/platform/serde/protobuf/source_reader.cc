#include "platform/serde/protobuf/source_reader.h"

#include <fmt/format.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>

#include "base/text.h"
#include "platform/serde/protobuf/datum.h"
#include "security/crypto.h"

namespace millrace::serde::protobuf {
namespace {

constexpr size_t kBracketDepthMax = 32;
constexpr size_t kDotsInNameMax = 64;
constexpr size_t kFullNameBytesMax = 1024;
constexpr size_t kTokensMax = 500'000;
constexpr size_t kElementsMax = 100'000;
constexpr size_t kMessagesMax = 5'000;
constexpr size_t kFieldsMax = 10'000;
constexpr size_t kComparisonsMax = 2'000'000;
constexpr size_t kOptionFieldsMax = 10'000'000;

// Options that are newer than libprotobuf 3.21. None of them affects the data.
constexpr std::string_view kNewerOptions[] = {"debug_redact", "retention",
                                              "targets",      "declaration",
                                              "verification", "deprecated_legacy_json_field_conflicts"};

Status within(size_t count, size_t max, std::string_view what) {
  if (count <= max) return {};
  return Error(ErrorCode::limit_exceeded, fmt::format("the schema has more than {} {}", max, what));
}

// A tokenizer that keeps the first error.
class Tokens final : public pb::io::ErrorCollector {
 public:
  explicit Tokens(std::string_view text) : input_(text.data(), static_cast<int>(text.size())) {}

  const Status& status() const { return status_; }
  const std::string* next() {
    return status_.ok() && tokenizer_.Next() ? &tokenizer_.current().text : nullptr;
  }

  /// For text in which next() has found no error.
  Status parse(pb::FileDescriptorProto& file) {
    parsing_ = true;
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(this);
    if (!parser.Parse(&tokenizer_, &file) && status_.ok()) return ErrorCode::parse_error;
    return status_;
  }

  void AddError(int line, int column, const std::string& message) override {
    if (!status_.ok()) return;
    status_ =
        Error(ErrorCode::parse_error, fmt::format("line {}, column {}: {}", line + 1, column + 1, message));
    while (parsing_ && tokenizer_.Next()) continue;  // ends the parser's search for more errors
  }

 private:
  Status status_;
  bool parsing_ = false;
  pb::io::ArrayInputStream input_;
  pb::io::Tokenizer tokenizer_{&input_, this};
};

Error editions_unsupported() {
  return {ErrorCode::parse_error, "Protobuf editions are not supported; use proto2 or proto3"};
}

}  // namespace

Result<pb::FileDescriptorProto> SourceReader::read(const std::string& name, std::string_view text) {
  pb::FileDescriptorProto file;
  const std::optional<Bytes> serialized = security::from_base64(trim(text));
  binary_ = serialized.has_value();
  uses_confluent_options_ = false;
  if (binary_) {
    if (!parse_datum(*serialized, file).ok())
      return Error(ErrorCode::parse_error, "neither .proto source nor a FileDescriptorProto in base64");
    if (file.syntax() == "editions") return editions_unsupported();
  } else {
    take_prefix(text, "\xef\xbb\xbf");  // a byte order mark
    TRY(scan(text));
    TRY(Tokens(text).parse(file));
  }
  file.clear_source_code_info();
  file.clear_name();
  TRY(within(static_cast<size_t>(std::ranges::count(file.package(), '.')), kDotsInNameMax,
             "parts in a name"));
  TRY(inspect(file, file.package().size()));
  TRY(within(option_messages_ * widest_message_, kOptionFieldsMax, "fields in the values of options"));
  file.set_name(name);
  // Confluent's tools write their options without the import.
  if (uses_confluent_options_ && file.package() != "confluent" &&
      std::none_of(file.dependency().begin(), file.dependency().end(),
                   [](const std::string& path) { return path.ends_with("confluent/meta.proto"); })) {
    file.add_dependency("confluent/meta.proto");
  }
  return file;
}

Status SourceReader::scan(std::string_view text) {
  constexpr std::string_view kOpening = "{[<(";
  constexpr std::string_view kClosing = "}]>)";
  Tokens tokens(text);
  std::string expected;  // the closing brackets
  size_t dots = 0;
  for (bool first = true; const std::string* token = tokens.next(); first = false) {
    if (first && *token == "edition") return editions_unsupported();
    const char c = token->front();
    if (const size_t kind = kOpening.find(c); kind != kOpening.npos) expected += kClosing[kind];
    if (expected.ends_with(c)) expected.pop_back();
    if (*token == ".") ++dots;
    if (c == ';' || c == '=' || c == '{' || c == ']') dots = 0;
    TRY(within(expected.size(), kBracketDepthMax, "levels of nesting"));
    TRY(within(dots, kDotsInNameMax, "parts in a name"));
    TRY(within(++tokens_, kTokensMax, "tokens"));
  }
  return tokens.status();
}

// Visits every element of a FileDescriptorProto by reflection.
Status SourceReader::inspect(pb::Message& node, size_t scope_bytes) {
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
      TRY(inspect_options(node, *field));
    } else if (field->message_type() != nullptr) {
      if (!field->is_repeated()) TRY(inspect(*reflection.MutableMessage(&node, field), scope_bytes));
      for (int i = 0; i < count; ++i)
        TRY(inspect(*reflection.MutableRepeatedMessage(&node, field, i), scope_bytes));
    }
  }
  if (node.GetDescriptor() == pb::DescriptorProto::descriptor())
    TRY(within(++messages_, kMessagesMax, "messages"));
  comparisons_ += ranges * (ranges + members);
  return within(comparisons_, kComparisonsMax, "pairs of ranges or options");
}

Status SourceReader::inspect_options(pb::Message& options, const pb::FieldDescriptor& uninterpreted) {
  if (binary_) return Error(ErrorCode::parse_error, "the descriptor has uninterpreted options");
  const pb::Reflection& reflection = *options.GetReflection();
  int kept = 0;
  for (int i = 0; i < reflection.FieldSize(options, &uninterpreted); ++i) {
    auto& option = static_cast<pb::UninterpretedOption&>(
        *reflection.MutableRepeatedMessage(&options, &uninterpreted, i));
    const std::string name = option.name(0).name_part();
    if (name.starts_with("confluent.") && name.ends_with("_meta")) {
      uses_confluent_options_ = true;
      option.mutable_name(0)->set_name_part('.' + name);  // not relative to a package such as io.confluent
    }
    if (option.has_aggregate_value()) ++option_messages_;
    for (const char c : option.aggregate_value()) option_messages_ += c == '{' || c == '<' ? 1 : 0;
    comparisons_ += static_cast<size_t>(i);
    if (option.name(0).is_extension() || std::ranges::count(kNewerOptions, name) == 0)
      reflection.SwapElements(&options, &uninterpreted, i, kept++);
  }
  while (reflection.FieldSize(options, &uninterpreted) > kept)
    reflection.RemoveLast(&options, &uninterpreted);
  return {};
}

}  // namespace millrace::serde::protobuf
