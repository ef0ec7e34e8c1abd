// `millrace connect VERB`: a client of Connect's REST interface. It works with Kafka's workers, too.
#pragma once

#include <vector>

#include "cli/context.h"

namespace millrace::cli {

struct ConnectCommand {
  enum class Verb : uint8_t {
    list,
    status,
    create,
    alter,
    validate,
    restart,
    pause,
    resume,
    stop,
    remove,
    offsets,
    verify,
    plugins
  };

  Verb verb = Verb::list;
  std::string name{};  ///< of the connector or the plug-in
  std::string file{};
  std::vector<std::string> settings{};  ///< KEY=VALUE
  std::vector<std::string> unset{};
  std::string type{};
  int32_t task = -1;
  bool replace = false;
  bool only_failed = false;
  bool with_secrets = false;
  bool reset = false;
  bool yes = false;
  // For verify.
  bool repair = false;
  bool shows_last = false;
  bool cancel = false;
  int64_t rows_per_second = 0;
  int64_t wait_seconds = 60;
};

/// `status` and `validate` fail if the connector has failed or is invalid.
Status execute(const ConnectCommand& command, const CommandContext& context);

}  // namespace millrace::cli
