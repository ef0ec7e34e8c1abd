// A simulated consumer without a group: reads every partition that the simulation checks, from its beginning,
// one fetch at a time, with or without fetch sessions (KIP-227), and records what it receives.
#pragma once

#include <optional>
#include <set>

#include "sim/clients/client_process.h"
#include "wire/messages/fetch.h"

namespace millrace::sim {

class SimReader final : public ClientProcess {
 public:
  SimReader(World& world, std::string name) : ClientProcess(world, std::move(name)) {}

  using Place = std::pair<std::string, int32_t>;
  /// From now on the reader counts as idle once it has read up to `ends`.
  void read_up_to(std::map<Place, int64_t> ends) { ends_ = std::move(ends); }
  bool idle() const override;
  /// Runs `f` on the reader's loop, with the reader's client.
  void with_client(std::function<void(client::Client&)> f) {
    loop_.post([this, f = std::move(f)] { f(client()); });
  }
  /// The reader's offset in every partition that it has not finished, as text.
  std::string progress_text() const;

 private:
  struct Session {
    int32_t id = 0;
    int32_t epoch = 0;
    std::map<Place, int64_t> known;  // partitions and offsets in the broker's session
  };
  void begin() override;
  void drop() override;
  void next();
  void step();
  void fetch(int32_t broker, const std::vector<Place>& places);
  void answered(int32_t broker, Recorder::Id operation, const std::vector<Place>& places,
                Result<wire::FetchResponse> response);
  /// The broker from which to fetch the partition: a follower that the leader named, or the leader.
  int32_t source_of(const Place& place, int32_t leader);
  /// Called when the partition returned no records for the offsets in [from, to).
  void note_gap(const Place& place, int64_t from, int64_t to);
  void take(int32_t broker, const Place& place, const wire::FetchResponse::PartitionData& data,
            std::vector<check::Item>& items);
  void jump();

  std::map<Place, int64_t> positions_;
  std::map<Place, int64_t> not_before_ms_;
  std::map<int32_t, Session> sessions_;
  std::string rack_;  // empty: it reads from leaders only
  struct Preferred {
    int32_t broker = -1;
    int64_t until_ms = 0;
  };
  std::map<Place, Preferred> preferred_;  // preferred read replicas, as named by leaders (KIP-392)
  std::optional<std::map<Place, int64_t>> ends_;
  size_t turn_ = 0;
  bool reset_ = true;
  bool committed_only_ = false;
};

}  // namespace millrace::sim
