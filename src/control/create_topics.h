// What CreateTopics shares with the restore of topics.
#pragma once

#include "meta/image.h"

namespace millrace::control {

/// Errors: invalid_topic_exception, topic_already_exists.
Status check_new_topic_name(const meta::Image& image, const std::string& name);

}  // namespace millrace::control
