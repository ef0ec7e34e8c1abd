// The settings of a connector as responses show them, and the way back for a caller who saves what it has read.
#pragma once

#include "platform/connect/worker.h"

namespace millrace::connect {

/// With kHidden in place of each secret. A reference to a provider is no secret.
Properties hidden_settings(const ConnectorPlan& plan, Properties settings);

/// Replaces each kHidden in `given` by the secret that it stands for in `stored`, whose plan is `plan`. Error:
/// invalid_argument, if that is not certain.
Status restore_secrets(const ConnectorPlan& plan, const Properties& stored, Properties& given);

}  // namespace millrace::connect
