// Reads the SCRAM verifiers in the metadata log of a Kafka cluster in KRaft mode. The files may be in use.
#pragma once

#include <map>
#include <string>

#include "base/result.h"
#include "security/sasl/scram.h"

namespace millrace::cli {

using KafkaUsers = std::map<std::string, std::map<security::ScramMechanism, security::ScramCredential>>;

/// `path` is a directory `__cluster_metadata-0`, or the data directory that has it. Errors: invalid_argument (there is no such log),
/// corrupt (it is damaged or incomplete, so that a deleted user could return), io_error.
Result<KafkaUsers> read_kafka_users(const std::string& path);

}  // namespace millrace::cli
