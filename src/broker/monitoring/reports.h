// Answers a DescribeConfigs request whose only resource is a report (base/monitoring/broker_report.h).
#pragma once

#include <string>

#include "broker/request/call.h"

namespace millrace::broker {

/// The metrics need DescribeConfigs on the cluster. The log names users and their addresses, and needs
/// AlterConfigs. Errors in the response: cluster_authorization_failed, invalid_request (no such report).
void answer_report(Call call, const std::string& name);

}  // namespace millrace::broker
