#include "platform/serde/avro/printer.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "platform/serde/avro/names.h"
#include "platform/serde/json/codec.h"

namespace millrace::serde::avro {

namespace {

/// Appends a comma unless the array or object has just begun.
void separate(std::string& out) {
  if (out.back() != '[' && out.back() != '{') out += ',';
}

std::string& append_key(std::string_view key, std::string& out) {
  separate(out);
  append_json_string(key, out);
  return out += ':';
}

void append_property(const Json& json, bool sorted, std::string& out) {
  if (json.is_string()) return append_json_string(json.get_ref<const std::string&>(), out);
  if (json.is_number_float()) return append_json_real(json.get<double>(), Type::float64, out);
  if (json.is_array()) {
    out += '[';
    for (const Json& item : json) {
      separate(out);
      append_property(item, sorted, out);
    }
    out += ']';
  } else if (json.is_object()) {
    std::vector<std::pair<std::string_view, const Json*>> members;
    for (const auto& [key, value] : json.get_ref<const Json::object_t&>()) members.emplace_back(key, &value);
    if (sorted) std::sort(members.begin(), members.end());
    out += '{';
    for (const auto& [key, value] : members) append_property(*value, sorted, append_key(key, out));
    out += '}';
  } else {
    out += dump_json(json);
  }
}

/// Defines each type at its first use.
class RegistryPrinter {
 public:
  RegistryPrinter(const Document& document, bool normalize, bool resolve = false) : normalize_(normalize) {
    if (!resolve) known_ = document.imported;
    for (const Schema* imported : known_) names_.insert(imported->name);
    print(*document.root, "");
  }

  std::string text() && { return std::move(out_); }
  /// Only imported types can make it false, because the parser limits the depth of the others.
  bool is_complete() const { return complete_; }

 private:
  static constexpr int kDepthMax = 400;

  void print(const Schema& schema, std::string_view space) {
    complete_ = complete_ && depth_ < kDepthMax;
    ++depth_;
    if (complete_) print_type(schema, space);
    --depth_;
  }

  void print_type(const Schema& schema, std::string_view space) {
    if (is_named(schema.type)) {
      // A named type is defined at its first use. Later uses, and all uses of an imported type, have only its
      // name.
      if (known_.insert(&schema).second) return print_definition(schema, space);
      const bool local = namespace_of(schema.name) == space && !primitive_named(simple_name(schema.name));
      // A leading dot keeps a type without a namespace apart from its namesake in `space`.
      const bool hidden = !local && namespace_of(schema.name).empty() &&
                          names_.contains(fmt::format("{}.{}", space, schema.name));
      append_json_string(
          fmt::format("{}{}", hidden ? "." : "", local ? simple_name(schema.name) : schema.name), out_);
    } else if (schema.type == Type::variant) {
      out_ += '[';
      for (const Field& branch : schema.fields) {
        separate(out_);
        print(*branch.schema, space);
      }
      out_ += ']';
    } else if (schema.element == nullptr && schema.properties.empty()) {
      append_json_string(keyword_of(schema.type), out_);
    } else {
      out_ += '{';
      print_member("type", keyword_of(schema.type));
      if (schema.element != nullptr) {
        append_key(schema.type == Type::array ? "items" : "values", out_);
        print(*schema.element, space);
      }
      print_properties(schema);
      out_ += '}';
    }
  }

  void print_definition(const Schema& schema, std::string_view outer_space) {
    const std::string_view space = namespace_of(schema.name);
    names_.insert(schema.name);
    out_ += '{';
    print_member("type", find_property(schema.properties, "type") != nullptr && !normalize_
                             ? "error"
                             : keyword_of(schema.type));
    print_member("name", simple_name(schema.name));
    if (space != outer_space) print_member("namespace", space);
    if (schema.doc && !(normalize_ && schema.doc->empty())) print_member("doc", *schema.doc);
    if (schema.type == Type::fixed) {
      append_key("size", out_) += std::to_string(schema.size);
    } else {
      append_key(schema.type == Type::record ? "fields" : "symbols", out_) += '[';
      for (const Field& field : schema.fields) print_field(field, space);
      out_ += ']';
    }
    if (schema.default_value) print_member("default", schema.default_value->as_string());
    print_properties(schema);
    print_aliases(schema.aliases, space);
    out_ += '}';
  }

  void print_field(const Field& field, std::string_view space) {
    separate(out_);
    // A symbol of an enum.
    if (field.schema == nullptr) return append_json_string(field.name, out_);
    out_ += '{';
    print_member("name", field.name);
    append_key("type", out_);
    print(*field.schema, space);
    if (field.doc) print_member("doc", *field.doc);
    const std::string* written = find_property(field.properties, "default");
    // So that 1 and 1.0 give the same normalized text.
    if (field.default_value && field.default_value->kind() == Kind::real && normalize_) {
      append_json_real(field.default_value->as_real(), field.schema->non_null().type,
                       append_key("default", out_));
    } else if (written != nullptr) {
      print_property("default", *written);
    }
    if (const std::string* order = find_property(field.properties, "order")) print_property("order", *order);
    print_aliases(field.aliases, "");
    print_other_properties(field.properties, {"default", "order"});
    out_ += '}';
  }

  void print_aliases(std::vector<std::string> aliases, std::string_view space) {
    if (aliases.empty()) return;
    if (normalize_) std::sort(aliases.begin(), aliases.end());
    append_key("aliases", out_) += '[';
    for (const std::string& alias : aliases) {
      separate(out_);
      if (namespace_of(alias) == space) {
        append_json_string(simple_name(alias), out_);
      } else {
        append_json_string(namespace_of(alias).empty() ? fmt::format(".{}", alias) : alias, out_);
      }
    }
    out_ += ']';
  }

  void print_properties(const Schema& schema) {
    std::set<std::string_view> done = {"type"};
    if (schema.type == Type::enumeration) done.insert("default");
    const auto print_early = [&](std::string_view key) {
      print_property(key, *find_property(schema.properties, key));
      done.insert(key);
    };
    if (normalize_ && schema.logical != Logical::none) {
      print_early("logicalType");
      if (schema.precision != 0) print_early("precision");
      if (schema.scale.value_or(0) != 0) print_early("scale");
    }
    print_other_properties(schema.properties, done);
  }

  void print_other_properties(std::vector<Property> properties, const std::set<std::string_view>& done) {
    if (normalize_) std::ranges::sort(properties, {}, &Property::name);
    for (const Property& property : properties) {
      if (!done.contains(property.name)) print_property(property.name, property.json);
    }
  }

  void print_property(std::string_view key, const std::string& json) {
    append_key(key, out_);
    if (normalize_) {
      if (const auto parsed = parse_json(json)) return append_property(*parsed, true, out_);
    }
    out_ += json;
  }

  void print_member(std::string_view key, std::string_view value) {
    append_json_string(value, append_key(key, out_));
  }

  std::set<const Schema*> known_;
  std::set<std::string_view> names_;  // of known_
  const bool normalize_;
  int depth_ = 0;
  bool complete_ = true;
  std::string out_;
};

}  // namespace

std::string registry_text(const Document& document) {
  return RegistryPrinter(document, false).text();
}

std::string normalized_registry_text(const Document& document) {
  return RegistryPrinter(document, true).text();
}

Result<std::string> resolved_text(const Document& document, bool normalize) {
  RegistryPrinter printer(document, normalize, true);
  if (!printer.is_complete()) return Error(ErrorCode::limit_exceeded, "the references are nested too deeply");
  return std::move(printer).text();
}

std::string property_text(const Json& json) {
  std::string text;
  append_property(json, false, text);
  return text;
}

}  // namespace millrace::serde::avro
