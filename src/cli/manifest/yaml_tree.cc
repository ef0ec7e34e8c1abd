#include "cli/manifest/yaml_tree.h"

#include <fmt/core.h>
#include <yaml.h>

#include <memory>
#include <set>
#include <span>

#include "base/bytes.h"
#include "platform/serde/json/document.h"

namespace millrace::cli {
namespace {

// Aliases can make a tree much larger than its text.
constexpr int kYamlDepthMax = 32;
constexpr size_t kYamlTreeBytesMax = size_t{256} << 20;

/// Calls `release` for one of libyaml's structs at the end of the scope.
template <class T>
std::unique_ptr<T, void (*)(T*)> released_by(void (*release)(T*), T& object) {
  return {&object, release};
}

Error yaml_error(const yaml_mark_t& at, std::string_view problem) {
  return {ErrorCode::invalid_argument, fmt::format("line {}: {}", at.line + 1, problem)};
}

bool is_yaml_null(std::string_view text) {
  return text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL";
}

Result<Json> read_yaml_node(yaml_document_t& document, int id, int depth, size_t& bytes) {
  const yaml_node_t& node = *yaml_document_get_node(&document, id);
  bytes += sizeof(node);
  if (depth > kYamlDepthMax || bytes > kYamlTreeBytesMax)
    return yaml_error(node.start_mark, "the file is too large or too deeply nested");
  const std::string_view tag = reinterpret_cast<const char*>(node.tag);
  if (tag != YAML_STR_TAG && tag != YAML_SEQ_TAG && tag != YAML_MAP_TAG)
    return yaml_error(node.start_mark,
                      "tags are not supported; put quotes around a value that begins with !");
  if (node.type == YAML_SCALAR_NODE) {
    const std::string_view text = as_text(ByteView(node.data.scalar.value, node.data.scalar.length));
    bytes += text.size();
    if (node.data.scalar.style == YAML_PLAIN_SCALAR_STYLE && is_yaml_null(text))
      return yaml_error(node.start_mark, "a value is missing; write \"\", [] or {} for an empty one");
    return Json(text);
  }
  if (node.type == YAML_SEQUENCE_NODE) {
    Json list = Json::array();
    for (const int item : std::span(node.data.sequence.items.start, node.data.sequence.items.top)) {
      TRY_ASSIGN(Json element, read_yaml_node(document, item, depth + 1, bytes));
      list.push_back(std::move(element));
    }
    return list;
  }
  Json object = Json::object();
  std::set<std::string> names;  // a lookup in the object is linear
  for (const yaml_node_pair_t& pair : std::span(node.data.mapping.pairs.start, node.data.mapping.pairs.top)) {
    TRY_ASSIGN(const Json key, read_yaml_node(document, pair.key, depth + 1, bytes));
    const yaml_mark_t& at = yaml_document_get_node(&document, pair.key)->start_mark;
    if (!key.is_string()) return yaml_error(at, "a key must be a text");
    const std::string name = key.get<std::string>();
    if (!names.insert(name).second) return yaml_error(at, fmt::format("the key {} is repeated", name));
    TRY_ASSIGN(Json value, read_yaml_node(document, pair.value, depth + 1, bytes));
    object.get_ref<Json::object_t&>().emplace_back(name, std::move(value));
  }
  if (!object.contains("<<")) return object;
  // YAML's merge key: the mapping's own fields win, and then those that are merged first.
  const Json merged = object["<<"].is_array() ? object["<<"] : Json::array({object["<<"]});
  object.erase("<<");
  for (const Json& fields : merged) {
    if (!fields.is_object()) return yaml_error(node.start_mark, "<< needs a mapping, or a list of mappings");
    for (const auto& field : fields.items()) object.emplace(field.key(), Json(field.value()));
  }
  return object;
}

/// Null at the end of the input.
Result<Json> read_yaml_document(yaml_parser_t& parser) {
  yaml_document_t document;
  if (yaml_parser_load(&parser, &document) == 0)
    return yaml_error(parser.problem_mark, parser.problem != nullptr ? parser.problem : "out of memory");
  const auto guard = released_by(yaml_document_delete, document);
  if (yaml_document_get_root_node(&document) == nullptr) return Json();
  size_t bytes = 0;
  return read_yaml_node(document, 1, 0, bytes);
}

/// YAML 1.1 reads some characters of a JSON string as line breaks, and rejects others. `text` is valid JSON.
Result<Json> read_json_tree(std::string_view text) {
  std::vector<std::set<std::string>> keys;  // of the objects that are open
  std::string problem;
  Json tree = Json::parse(text, [&](int, Json::parse_event_t event, Json& value) {
    if (event == Json::parse_event_t::object_start) keys.emplace_back();
    if (event == Json::parse_event_t::object_end) keys.pop_back();
    if (event == Json::parse_event_t::key && !keys.back().insert(value.get<std::string>()).second)
      problem = fmt::format("the key {} is repeated", value.get<std::string>());
    if (event != Json::parse_event_t::value || value.is_string()) return true;
    if (value.is_null()) problem = "a value is null";
    if (value.is_number_float())
      problem = fmt::format("put quotes around the number {}, so that no digit changes", value.dump());
    value = value.dump();
    return true;
  });
  if (!problem.empty()) return Error(ErrorCode::invalid_argument, problem);
  return tree;
}

/// The id of the new node, or 0 after a failure.
int add_yaml_node(yaml_document_t& document, const Json& value) {
  if (value.is_primitive()) {
    const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
    yaml_scalar_style_t style = text.contains('\n') ? YAML_LITERAL_SCALAR_STYLE : YAML_ANY_SCALAR_STYLE;
    if (is_yaml_null(text)) style = YAML_DOUBLE_QUOTED_SCALAR_STYLE;
    return yaml_document_add_scalar(&document, nullptr, as_bytes(text).data(), static_cast<int>(text.size()),
                                    style);
  }
  const int id = value.is_array() ? yaml_document_add_sequence(&document, nullptr, YAML_ANY_SEQUENCE_STYLE)
                                  : yaml_document_add_mapping(&document, nullptr, YAML_ANY_MAPPING_STYLE);
  for (const auto& entry : value.items()) {
    const int key = value.is_array() ? id : add_yaml_node(document, entry.key());
    const int item = add_yaml_node(document, entry.value());
    if (id == 0 || key == 0 || item == 0) return 0;
    const int added = value.is_array() ? yaml_document_append_sequence_item(&document, id, item)
                                       : yaml_document_append_mapping_pair(&document, id, key, item);
    if (added == 0) return 0;
  }
  return id;
}

int append_yaml_output(void* text, unsigned char* bytes, size_t size) {
  static_cast<std::string*>(text)->append(as_text(ByteView(bytes, size)));
  return 1;
}

}  // namespace

Result<Json> parse_yaml(std::string_view text) {
  if (serde::parse_json(text, {.members_max = 1'000'000}).ok()) return read_json_tree(text);
  yaml_parser_t parser;
  if (yaml_parser_initialize(&parser) == 0) return Error(ErrorCode::invalid_argument, "out of memory");
  const auto guard = released_by(yaml_parser_delete, parser);
  yaml_parser_set_input_string(&parser, as_bytes(text.empty() ? "\n" : text).data(), text.size());
  TRY_ASSIGN(Json tree, read_yaml_document(parser));
  TRY_ASSIGN(const Json second, read_yaml_document(parser));
  if (!second.is_null())
    return Error(ErrorCode::invalid_argument, "the file has more than one YAML document");
  return tree;
}

Result<std::string> render_yaml(const Json& tree) {
  const Error failure(ErrorCode::invalid_argument, "a name or a value is not UTF-8, so YAML cannot hold it");
  yaml_emitter_t emitter;
  if (yaml_emitter_initialize(&emitter) == 0) return failure;
  const auto guard = released_by(yaml_emitter_delete, emitter);
  std::string text;
  yaml_emitter_set_output(&emitter, append_yaml_output, &text);
  yaml_emitter_set_unicode(&emitter, 1);
  yaml_emitter_set_width(&emitter, -1);
  yaml_document_t document;
  if (yaml_document_initialize(&document, nullptr, nullptr, nullptr, 1, 1) == 0) return failure;
  if (add_yaml_node(document, tree) == 0) {
    yaml_document_delete(&document);
    return failure;
  }
  if (yaml_emitter_dump(&emitter, &document) == 0) return failure;  // which also deletes the document
  return text;
}

}  // namespace millrace::cli
