// Reads what is set in a cluster at run time, apart from topics, single brokers and ACLs.
#pragma once

#include "client/client.h"
#include "wire/cluster_setting.h"

namespace millrace::client {

struct FoundSettings {
  /// Quotas, defaults of all brokers, settings of groups and subscriptions to client metrics. A secret has no value, and is left out.
  ClusterSettings values;
  bool lists_groups = true;  ///< false before Kafka 4.1, whose groups' settings are then missing
};

/// Reads the settings of the groups that `wants_group` accepts. A cluster has no settings of a kind whose request it does not serve.
/// Errors: those of the brokers and of Client::call(), with the subject in the message.
void read_cluster_settings(Client& client, std::function<bool(const std::string&)> wants_group,
                           Done<FoundSettings> done);

}  // namespace millrace::client
