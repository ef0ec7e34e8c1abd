// A streams::StateDirectory in memory, which can be copied at any moment, as a crash or a backup would leave it.
#pragma once

#include <map>

#include "platform/streams/state/state_backend.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::sim {

/// For one application.
class StateFiles final : public streams::StateDirectory {
 public:
  /// `checkpoint_records` replaces StateOptions::checkpoint_records.
  explicit StateFiles(int64_t checkpoint_records) : checkpoint_records_(checkpoint_records) {}

  std::shared_ptr<StateFiles> copy() const {
    auto out = std::make_shared<StateFiles>(checkpoint_records_);
    for (const auto& [task, backend] : backends_) {
      const auto& to = out->backends_[task] = streams::make_memory_backend();
      const auto cursor = backend->cursor();
      cursor->start({}, as_bytes("\xff\xff\xff"), streams::ScanOrder::ascending);
      while (const auto pair = cursor->next()) to->put(pair->key, pair->value);
    }
    return out;
  }

  Result<std::unique_ptr<streams::TaskState>> open_task(std::string_view, std::string_view task,
                                                        std::vector<streams::StoreSpec> specs,
                                                        streams::StateOptions options) override {
    if (specs.empty()) return streams::TaskState::in_memory({});
    auto& backend = backends_[std::string(task)];
    if (!backend) backend = streams::make_memory_backend();
    if (backend.use_count() > 1) return ErrorCode::already_exists;
    options.checkpoint_records = checkpoint_records_;
    return streams::TaskState::open(backend, std::move(specs), std::move(options));
  }

  service::Budget& shared_cache() override { return shared_cache_; }

  std::vector<std::string> applications() const override { return {}; }

  std::vector<std::string> tasks(std::string_view) const override {
    std::vector<std::string> names;
    for (const auto& [task, backend] : backends_) names.push_back(task);
    return names;
  }

  Status remove_task(std::string_view, std::string_view task) override {
    if (backends_[std::string(task)].use_count() > 1) return ErrorCode::already_exists;
    backends_.erase(std::string(task));
    return {};
  }

  Status remove_application(std::string_view) override {
    backends_.clear();
    return {};
  }

 private:
  const int64_t checkpoint_records_;
  service::Budget shared_cache_{0};
  std::map<std::string, std::shared_ptr<streams::StateBackend>> backends_;
};

}  // namespace millrace::sim
