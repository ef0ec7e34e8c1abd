// A simulated client that tests retention on a topic of its own. The client writes records of different ages,
// looks records up by time, and compares the results with the records that were acknowledged.
//
// A record may be deleted only if it is older than retention.ms, or if at least retention.bytes remain after
// it. A look-up by time must not skip a record that exists.
#pragma once

#include <map>

#include "record/codec.h"
#include "sim/clients/client_process.h"

namespace millrace::sim {

class SimRetained final : public ClientProcess {
 public:
  static constexpr const char* kTopic = "kept";

  SimRetained(World& world, std::string name);

  bool idle() const override { return !busy_; }

 private:
  struct Batch {
    std::vector<int64_t> timestamps;  // of its records, in order of offsets
    int64_t bytes = 0;
  };
  struct Found {
    int64_t offset = -1;
    int64_t timestamp = -1;
  };
  void begin() override;
  void drop() override;
  void create();
  void next();
  void send();
  void look_up();
  void ask_for_greatest();
  void judge_found(int64_t asked, Found found, const std::map<int64_t, Batch>& known);
  void ask_for_start();
  /// Checks that retention was allowed to delete all records below `start`.
  void judge_start(int64_t start);
  int64_t draw_timestamp();

  int64_t retention_ms_ = -1;
  int64_t retention_bytes_ = -1;
  record::Codecs codecs_;
  bool created_ = false;
  bool busy_ = false;
  std::map<int64_t, Batch> batches_;  // acknowledged and not known to be deleted, by base offset
  int64_t doubtful_bytes_ = 0;        // total size of the batches whose produce result is unknown
  int64_t under_way_bytes_ = 0;
};

}  // namespace millrace::sim
