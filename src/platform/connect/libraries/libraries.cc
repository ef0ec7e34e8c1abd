#include "platform/connect/libraries/libraries.h"

#include <filesystem>

#include "base/strings/text.h"
#include "platform/connect/libraries/c_values.h"
#include "platform/service/libraries.h"

namespace millrace::connect {
namespace {

std::string_view or_empty(const char* text) {
  return text == nullptr ? "" : text;
}

/// One instance of a plug-in of any kind. It is its own millrace_connect_call, which is how the callbacks find it.
class CInstance final : public SourceTask,
                        public SinkTask,
                        public Transform,
                        public Converter,
                        millrace_connect_call {
 public:
  CInstance(const millrace_connect_plugin& plugin, Context& context)
      : millrace_connect_call{}, plugin_(plugin), context_(context), values_(context.schemas()) {
    task = context.task();
    task_count = context.task_count();
    add_callbacks();
  }
  ~CInstance() override {
    if (is_open_ && plugin_.close != nullptr) plugin_.close(this);
  }

  SourceContext* source = nullptr;
  SinkContext* sink = nullptr;

  Status read_settings(const service::Options& options) {
    for (const millrace_connect_option& option : std::span(plugin_.options, plugin_.option_count)) {
      std::string& value = settings_[option.name] = options.text(option.name);
      if ((option.flags & MILLRACE_CONNECT_PATH) == 0 || value.empty()) continue;
      const Result<std::string> path = context_.allowed_path(value);
      if (!path.ok()) return wrong_setting(option.name, path.error().message);
      value = *path;
    }
    return {};
  }
  Status open() {
    if (plugin_.open != nullptr) TRY(outcome(plugin_.open(begin())));
    is_open_ = true;
    return {};
  }

  Status poll(SourceBatch& batch) override {
    batch_ = &batch;
    const int result = plugin_.poll(begin());
    batch_ = nullptr;
    // The offsets would pass a record that emit() has refused, also if the plug-in has not noticed.
    return outcome(result == MILLRACE_CONNECT_OK && lost_record_ ? MILLRACE_CONNECT_FAILED : result);
  }

  Status put(std::span<const Record> records) override {
    if (records.empty()) return {};
    auto* converted = c_array<millrace_connect_record>(begin()->arena_, records.size());
    for (size_t i = 0; i < records.size(); ++i) {
      TRY_ASSIGN(converted[i], values_.to_c(records[i], arena_));
    }
    records_ = records;
    const int result = plugin_.put(this, converted, records.size());
    records_ = {};
    return outcome(result == MILLRACE_CONNECT_OK && lost_record_ ? MILLRACE_CONNECT_FAILED : result);
  }

  Result<bool> apply(Record& record, serde::Arena& arena) override {
    TRY_ASSIGN(millrace_connect_record converted, values_.to_c(record, begin()->arena_));
    const int result = plugin_.apply(this, &converted);
    if (result == MILLRACE_CONNECT_DROP) return false;
    TRY(outcome(result));
    TRY_ASSIGN(record, values_.from_c(converted, arena));
    return true;
  }

  Result<Datum> read(std::string_view topic, record::OptionalBytes data, const record::HeaderRange&,
                     serde::Arena& arena) override {
    const millrace_connect_value bytes =
        data ? millrace_connect_text(MILLRACE_CONNECT_BYTES, as_text(*data).data(), data->size())
             : millrace_connect_value{};
    millrace_connect_datum datum{};
    TRY(outcome(plugin_.read(this, c_string(topic, begin()->arena_), bytes, &datum)));
    return values_.from_c(datum, arena);
  }

  Result<bool> write(std::string_view topic, Datum datum, Bytes& out) override {
    TRY_ASSIGN(const millrace_connect_datum converted, values_.to_c(datum, begin()->arena_));
    millrace_connect_datum bytes{};
    TRY(outcome(plugin_.write(this, c_string(topic, arena_), converted, &bytes.value)));
    TRY_ASSIGN(const Datum checked, values_.from_c(bytes, arena_));
    if (checked.value.is_null()) return false;
    if (checked.value.kind() != serde::Kind::bytes)
      return Error(ErrorCode::internal, "the converter has returned no bytes");
    out.insert(out.end(), checked.value.as_bytes().begin(), checked.value.as_bytes().end());
    return true;
  }

 private:
  static constexpr size_t kAllocatedBytesMax = 256 << 20;

  static CInstance& of(millrace_connect_call* call) { return *static_cast<CInstance*>(call); }

  CInstance* begin() {
    arena_.reset();
    allocated_ = 0;
    message_.clear();
    refusal_ = {};
    return this;
  }

  Status outcome(int result) const {
    if (result == MILLRACE_CONNECT_OK) return {};
    if (!refusal_.ok()) return refusal_;
    const ErrorCode code = result == MILLRACE_CONNECT_BAD_RECORD    ? ErrorCode::invalid_record
                           : result == MILLRACE_CONNECT_BAD_SETTING ? ErrorCode::invalid_config
                           : result == MILLRACE_CONNECT_UNAVAILABLE ? unavailable("").code
                                                                    : ErrorCode::internal;
    return Error(code,
                 message_.empty() ? fmt::format("{} has returned {}", plugin_.class_name, result) : message_);
  }

  /// For an error of the worker inside a callback.
  int note(Status status) {
    if (status.ok()) return MILLRACE_CONNECT_OK;
    lost_record_ = true;
    refusal_ = std::move(status);
    return MILLRACE_CONNECT_FAILED;
  }

  Status add_record(const millrace_connect_record* record) {
    constexpr size_t kEmittedMax = 100'000;
    if (batch_ == nullptr || record == nullptr || batch_->records.size() >= kEmittedMax)
      return Error(ErrorCode::internal, fmt::format("emit() is for up to {} records in poll()", kEmittedMax));
    TRY_ASSIGN(const Record copy, values_.from_c(*record, batch_->arena));
    batch_->records.push_back(copy);
    return {};
  }

  void add_callbacks() {
    using Call = millrace_connect_call;
    setting = [](Call* call, const char* name) {
      const auto found = of(call).settings_.find(or_empty(name));
      return found == of(call).settings_.end() ? "" : found->second.c_str();
    };
    allocate = [](Call* call, size_t size) -> void* {
      if (size > kAllocatedBytesMax - of(call).allocated_) return nullptr;
      of(call).allocated_ += size;
      return of(call).arena_.allocate(size).data();
    };
    fail = [](Call* call, int result, const char* message) {
      of(call).message_ = or_empty(message);
      return result;
    };
    set_activity = [](Call* call, const char* words) { of(call).context_.set_activity(or_empty(words)); };
    sleep = [](Call* call, int64_t ms) { of(call).context_.sleep(ms); };
    stored_offset = [](Call* call, const char* partition) -> const char* {
      const auto offset =
          of(call).source == nullptr ? std::nullopt : of(call).source->offset(or_empty(partition));
      return offset ? c_string(*offset, of(call).arena_) : nullptr;
    };
    emit = [](Call* call, const millrace_connect_record* record) {
      return of(call).note(of(call).add_record(record));
    };
    set_offset = [](Call* call, const char* partition, const char* offset) {
      if (of(call).batch_ != nullptr)
        of(call).batch_->offsets.push_back({std::string(or_empty(partition)), std::string(or_empty(offset))});
    };
    reject = [](Call* call, size_t index, const char* message) {
      CInstance& self = of(call);
      if (index >= self.records_.size())
        return self.note(Error(ErrorCode::internal, "reject() is for a record of put()"));
      return self.note(self.sink->reject(self.records_[index],
                                         Error(ErrorCode::invalid_record, std::string(or_empty(message)))));
    };
  }

  const millrace_connect_plugin& plugin_;
  Context& context_;
  CValues values_;
  std::map<std::string, std::string, std::less<>> settings_;
  bool is_open_ = false;
  bool lost_record_ = false;
  // Of the running call.
  serde::Arena arena_;
  size_t allocated_ = 0;
  std::string message_;
  Status refusal_;
  SourceBatch* batch_ = nullptr;
  std::span<const Record> records_;
};

template <class Kind, class C>
Result<std::unique_ptr<Kind>> open_instance(const millrace_connect_plugin& plugin,
                                            const service::Options& options, C& context) {
  auto instance = std::make_unique<CInstance>(plugin, context);
  if constexpr (std::is_same_v<C, SourceContext>) instance->source = &context;
  if constexpr (std::is_same_v<C, SinkContext>) instance->sink = &context;
  TRY(instance->read_settings(options));
  TRY(instance->open());
  return std::unique_ptr<Kind>(std::move(instance));
}

Status add_plugin(const millrace_connect_library& library, const millrace_connect_plugin& plugin,
                  Plugins& plugins) {
  std::vector<service::Option>& table = plugins.library_tables.emplace_back();
  for (const millrace_connect_option& option : std::span(plugin.options, plugin.option_count)) {
    if (or_empty(option.name).empty()) return Error(ErrorCode::invalid_config, "an option has no name");
    table.push_back({.name = option.name,
                     .default_value = or_empty(option.default_value),
                     .required = (option.flags & MILLRACE_CONNECT_REQUIRED) != 0,
                     .secret = (option.flags & MILLRACE_CONNECT_SECRET) != 0,
                     .doc = or_empty(option.doc)});
  }
  const PluginInfo info{.class_name = std::string(or_empty(plugin.class_name)),
                        .summary = std::string(or_empty(plugin.summary)),
                        .options = table,
                        .version = library.version,
                        .licence = library.licence,
                        .author = library.author};
  const auto has_name = [&](const auto& list) {
    return std::ranges::any_of(list,
                               [&](const auto& other) { return other.info.class_name == info.class_name; });
  };
  if (info.class_name.empty() || has_name(plugins.connectors) || has_name(plugins.transforms) ||
      has_name(plugins.converters))
    return Error(ErrorCode::invalid_config,
                 fmt::format("the class name '{}' is empty or taken", info.class_name));
  const bool kinds[] = {plugin.poll != nullptr, plugin.put != nullptr, plugin.apply != nullptr,
                        plugin.read != nullptr};
  if (std::ranges::count(kinds, true) != 1 || (plugin.read == nullptr) != (plugin.write == nullptr))
    return Error(ErrorCode::invalid_config,
                 info.class_name + " needs one of: poll; put; apply; read and write");

  const auto check = [&plugin](const service::Options& o, Context& c) {
    return CInstance(plugin, c).read_settings(o);
  };
  if (plugin.poll != nullptr)
    plugins.connectors.push_back(
        {.info = info,
         .make_source = std::bind_front(open_instance<SourceTask, SourceContext>, std::cref(plugin)),
         .check = check});
  if (plugin.put != nullptr)
    plugins.connectors.push_back(
        {.info = info,
         .make_sink = std::bind_front(open_instance<SinkTask, SinkContext>, std::cref(plugin)),
         .check = check});
  if (plugin.apply != nullptr)
    plugins.transforms.push_back(
        {info, std::bind_front(open_instance<Transform, Context>, std::cref(plugin))});
  if (plugin.read != nullptr)
    plugins.converters.push_back({info, [&plugin](const service::Options& o, Converter::Role, Context& c) {
                                    return open_instance<Converter>(plugin, o, c);
                                  }});
  return {};
}

Status add_library(const millrace_connect_library* library, Plugins& plugins) {
  if (library == nullptr || library->abi_version != MILLRACE_CONNECT_ABI_VERSION)
    return Error(ErrorCode::invalid_config,
                 "it must return a library with the ABI version of this release's "
                 "millrace/connect_plugin.h");
  if (or_empty(library->version).empty() || or_empty(library->licence).empty() ||
      or_empty(library->author).empty())
    return Error(ErrorCode::invalid_config, "it must name its version, its licence and its author");
  for (const millrace_connect_plugin& plugin : std::span(library->plugins, library->count))
    TRY(add_plugin(*library, plugin, plugins));
  return {};
}

}  // namespace

Status add_libraries(std::string_view plugin_path, Plugins& plugins) {
  for (const std::string_view folder : split_list(plugin_path)) {
    if (std::error_code failed; !std::filesystem::exists(folder, failed) && !failed) continue;
    const Status added =
        service::load_libraries(std::string(folder), "millrace_connect_plugins", [&](void* entry) {
          return add_library(reinterpret_cast<decltype(&millrace_connect_plugins)>(entry)(), plugins);
        });
    if (!added.ok()) return wrong_setting("plugin.path", added.error().message);
  }
  return {};
}

}  // namespace millrace::connect
