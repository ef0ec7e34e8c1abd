// Keeps the brokers' defaults for retention equal (meta/retention_defaults.h). Brokers are compared with each
// other, not with the controller's own file: a node that is only a controller deletes nothing.
#pragma once

#include <map>

#include "control/broker_requests.h"
#include "meta/image.h"

namespace millrace::control {

class DefaultsCheck {
 public:
  /// Rejects a broker that is new or has changed a default, unless every other broker has that value or waits
  /// to register with it. Error: invalid_request, after which a broker tries again.
  Outcome admit(const meta::Image& image, const RegisterBroker& request);

 private:
  std::map<BrokerId, meta::ConfigValues> waiting_;  // the rejected defaults of registered brokers
};

/// Checks a change of broker keys at run time. Error: invalid_config, if it makes the brokers differ.
Outcome check_defaults_stay_equal(const meta::Image& before, const meta::Image& after);

}  // namespace millrace::control
