// The settings of topics and brokers, as the pages show and change them.
#pragma once

#include "client/admin/topics/configs.h"
#include "platform/console/api/call.h"

namespace millrace::console {

/// Each key with its value, source, default and description. The value of a secret is null.
Answer read_configs(const Call& call, const client::ConfigResource& resource);
/// The body is {"changes": {KEY: VALUE}}; null restores the default. Its `seen` has the values that the form showed.
Answer write_configs(const Call& call, const client::ConfigResource& resource);
/// The `changes` that write_configs() would make.
Result<client::ConfigChanges> changes_in_body(const Call& call);

}  // namespace millrace::console
