#include "platform/connect/transforms/transforms.h"

#include "platform/connect/transforms/part_transform.h"

namespace millrace::connect {

void add_transforms(Plugins& plugins) {
  transforms::add_field_transforms(plugins);
  transforms::add_shape_transforms(plugins);
  transforms::add_type_transforms(plugins);
  transforms::add_record_transforms(plugins);
  transforms::add_confluent_transforms(plugins);
  transforms::add_content_filter(plugins);
  transforms::add_change_event_transforms(plugins);
  transforms::add_outbox_router(plugins);
}

}  // namespace millrace::connect
