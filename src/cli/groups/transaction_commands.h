// `millrace transaction`: shows and aborts transactions with the requests of KIP-664.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/context.h"

namespace millrace::cli {

struct TransactionList {
  std::vector<std::string> states;  // only ids in one of these states; empty: all
};
struct TransactionDescribe {
  std::vector<std::string> ids;
};
/// Names either a transactional id, or a hanging transaction by its partition and first offset.
struct TransactionAbort {
  std::string id;
  std::string topic;
  int32_t partition = -1;
  int64_t start_offset = -1;
  bool yes = false;
};
struct TransactionFindHanging {
  std::vector<std::string> topics;  // empty: all topics, including the internal ones
};

Status execute(const TransactionList& options, const CommandContext& context);
Result<ExitCode> execute(const TransactionDescribe& options, const CommandContext& context);
Status execute(const TransactionAbort& options, const CommandContext& context);
Status execute(const TransactionFindHanging& options, const CommandContext& context);

}  // namespace millrace::cli
