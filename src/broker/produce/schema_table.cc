#include "broker/produce/schema_table.h"

#include "base/strings/text.h"
#include "meta/image.h"
#include "meta/options.h"

namespace millrace::broker {

bool SchemaPolicy::reads_schemas() const {
  const auto reads = [](const Rule& rule) {
    return rule.strict || (rule.enabled && rule.strategy.ends_with("RecordNameStrategy"));
  };
  return reads(key) || reads(value);
}

std::shared_ptr<const SchemaPolicy> schema_policy_of(const meta::Image& image, const std::string& topic) {
  const meta::ConfigValues* values = image.config({meta::ResourceType::topic, topic});
  if (values == nullptr) return nullptr;
  const auto value_of = [values](const std::string& key) {
    const auto found = values->find(key);
    return std::string(found == values->end() ? *meta::find_topic_option(key)->default_value
                                              : trim(found->second));
  };
  const auto rule_of = [&](const std::string& prefix) {
    const std::string level = value_of(prefix + "schema.validation");
    return SchemaPolicy::Rule{level != "false", level == "strict",
                              value_of(prefix + "subject.name.strategy")};
  };
  SchemaPolicy policy{topic, value_of("confluent.schema.validation.context.name"), rule_of("confluent.key."),
                      rule_of("confluent.value.")};
  if (!policy.key.enabled && !policy.value.enabled) return nullptr;
  if (policy.context == "default") policy.context.clear();
  if (!policy.context.starts_with('.')) policy.context = '.' + policy.context;
  return std::make_shared<const SchemaPolicy>(std::move(policy));
}

}  // namespace millrace::broker
