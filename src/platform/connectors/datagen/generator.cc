#include "platform/connectors/datagen/generator.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/avro/json_encoding.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::datagen {
namespace {

using serde::Arena;
using serde::Json;
using serde::Type;
using serde::Value;

Error bad_property(std::string message) {
  return Error(ErrorCode::invalid_config, std::move(message));
}

std::optional<double> real_member(const Json& object, std::string_view key) {
  const Json* found = serde::find_member(object, key);
  return found != nullptr && found->is_number() ? std::optional(found->get<double>()) : std::nullopt;
}

/// Both ends are included.
struct Bounds {
  int64_t least = 0;
  int64_t most = 0;
};

class GeneratorCompiler {
 public:
  explicit GeneratorCompiler(Arena& constants) : constants_(constants) {}

  /// `times` is how often a record may contain the value.
  Result<Generator> compile(const serde::Schema& schema, int64_t times, int depth) {
    const std::string* text = serde::find_property(schema.properties, "arg.properties");
    TRY_ASSIGN(const Json properties, serde::parse_json(text == nullptr ? "{}" : *text));
    return compile(schema, properties, times, depth);
  }

 private:
  static constexpr int64_t kCostMax = 1 << 20;
  static constexpr int kDepthMax = 30;

  Status spend(int64_t times, int64_t each) {
    cost_ += times * each;
    return cost_ <= kCostMax ? Status() : bad_property("a record could be too large");
  }

  Result<Generator> compile(const serde::Schema& schema, const Json& properties, int64_t times, int depth) {
    if (depth > kDepthMax) return bad_property("the schema is recursive or too deep");
    TRY(spend(times, 1));
    for (const auto& member : properties.items()) {
      if (std::ranges::count(split_list("options,iteration,range,length,regex,prefix,suffix,keys,odds"),
                             member.key()) == 0)
        return bad_property(fmt::format("arg.properties has no '{}'", bounded_text(member.key())));
    }
    if (properties.contains("options")) return one_of(schema, properties["options"], times);
    if (schema.logical == serde::Logical::decimal)
      return decimals(schema, serde::member(properties, "range"));
    switch (schema.kind()) {
      case serde::Kind::boolean: {
        const bool alternates = properties.contains("iteration");
        const bool first =
            serde::boolean_member(serde::member(properties, "iteration"), "start").value_or(false);
        const double odds = std::clamp(real_member(properties, "odds").value_or(0.5), 0.0, 1.0);
        return Generator([=](int64_t number, Random& random, Arena&) {
          return Value::boolean(alternates ? first == (number % 2 == 0)
                                           : std::bernoulli_distribution(odds)(random));
        });
      }
      case serde::Kind::integer:
        return integers(schema.type, properties);
      case serde::Kind::real:
        return reals(properties);
      case serde::Kind::string:
      case serde::Kind::bytes:
        return texts(schema, properties, times);
      case serde::Kind::array:
      case serde::Kind::map:
        return collections(schema, properties, times, depth);
      case serde::Kind::record:
      case serde::Kind::variant:
        return compounds(schema, times, depth);
      default:
        return Generator([](int64_t, Random&, Arena&) { return Value(); });
    }
  }

  Result<Generator> one_of(const serde::Schema& schema, const Json& options, int64_t times) {
    if (!options.is_array() || options.empty()) return bad_property("options must be a list of values");
    std::vector<Value> values;
    size_t longest = 0;
    for (const Json& option : options) {
      const std::string text = serde::dump_json(option);
      longest = std::max(longest, text.size());
      TRY_ASSIGN(const Value json, serde::schemaless_json_decoder()->decode(as_bytes(text), constants_));
      serde::ValueBudget budget(text.size());
      TRY_ASSIGN(const Value value, serde::avro::read_default(schema, json, constants_, budget));
      values.push_back(constants_.clone(value));
    }
    TRY(spend(times, static_cast<int64_t>(longest)));
    return Generator([values](int64_t, Random& random, Arena&) { return values[random() % values.size()]; });
  }

  static Result<Generator> integers(Type type, const Json& properties) {
    const int64_t lowest = type == Type::int64 ? INT64_MIN : INT32_MIN;
    const int64_t highest = type == Type::int64 ? INT64_MAX : INT32_MAX;
    const auto number_in = [&](const Json& object, std::string_view key, int64_t otherwise) {
      return std::clamp(serde::integer_member(object, key).value_or(otherwise), lowest, highest);
    };
    if (!properties.contains("iteration")) {
      const Json range = serde::member(properties, "range");
      const int64_t least = number_in(range, "min", lowest);
      const int64_t limit = number_in(range, "max", highest);
      if (least >= limit) return bad_property("the min of a range must be less than its max");
      return Generator(
          [=](int64_t, Random& random, Arena&) { return Value::integer(between(random, least, limit - 1)); });
    }
    const Json& iteration = properties["iteration"];
    const int64_t start = number_in(iteration, "start", 0);
    const int64_t step =
        number_in(iteration, "step", number_in(iteration, "restart", highest) > start ? 1 : -1);
    const int64_t restart = number_in(iteration, "restart", step > 0 ? highest : lowest);
    const int64_t initial = number_in(iteration, "initial", start);
    if (step == 0 || restart == start || (step > 0) != (restart > start) ||
        (initial != start && (step > 0) != (initial > start)))
      return bad_property("the step of an iteration must lead from start over initial to restart");
    return Generator([=](int64_t number, Random&, Arena&) {
      __extension__ using Wide = __int128;
      return Value::integer(
          static_cast<int64_t>(start + (Wide{number} * step + initial - start) % (Wide{restart} - start)));
    });
  }

  static Result<Generator> reals(const Json& properties) {
    if (properties.contains("iteration")) {
      const Json& iteration = properties["iteration"];
      const double start = real_member(iteration, "start").value_or(0);
      const double step = real_member(iteration, "step").value_or(1);
      const double cycle = real_member(iteration, "restart").value_or(INFINITY) - start;
      const double shift = real_member(iteration, "initial").value_or(start) - start;
      if (cycle == 0) return bad_property("the start and the restart of an iteration must differ");
      return Generator([=](int64_t number, Random&, Arena&) {
        return Value::real(start + std::fmod(shift + static_cast<double>(number) * step, cycle));
      });
    }
    const double least = real_member(serde::member(properties, "range"), "min").value_or(0);
    const double limit = real_member(serde::member(properties, "range"), "max").value_or(least + 1);
    if (least >= limit) return bad_property("the min of a range must be less than its max");
    return Generator([=](int64_t, Random& random, Arena&) {
      return Value::real(std::lerp(least, limit, std::uniform_real_distribution<double>()(random)));
    });
  }

  static Result<Generator> decimals(const serde::Schema& schema, const Json& range) {
    const int16_t scale = schema.scale.value_or(0);
    const double limit = std::pow(10.0, std::clamp(schema.precision, 1, 15));
    const auto unscaled = [&](std::string_view key, double otherwise) {
      const double given = real_member(range, key).value_or(NAN) * std::pow(10.0, scale);
      return std::llround(std::isnan(given) ? otherwise : std::clamp(given, 1 - limit, limit));
    };
    const Bounds bounds{unscaled("min", 1 - limit), unscaled("max", limit) - 1};
    if (bounds.least > bounds.most) return bad_property("the min of a range must be less than its max");
    return Generator([=](int64_t, Random& random, Arena&) {
      return Value::decimal(between(random, bounds.least, bounds.most), scale);
    });
  }

  static Result<Bounds> length_in(const Json& properties) {
    const Json length = serde::member(properties, "length");
    const std::optional<int64_t> exact = serde::integer_member(properties, "length");
    const int64_t least =
        exact.value_or(serde::integer_member(length, "min").value_or(length.is_null() ? 8 : 0));
    if (least < 0 || least > kCostMax) return bad_property("this length is not possible");
    const int64_t limit = exact ? least + 1 : serde::integer_member(length, "max").value_or(least + 8);
    if (limit <= least || limit > kCostMax)
      return bad_property("the min of a length must be less than its max");
    return Bounds{least, limit - 1};
  }

  Result<Generator> texts(const serde::Schema& schema, const Json& properties, int64_t times) {
    if (schema.type == Type::enumeration) {
      if (schema.fields.empty()) return bad_property("an enum has no symbols");
      return Generator([&schema](int64_t, Random& random, Arena&) {
        return Value::string(schema.fields[random() % schema.fields.size()].name);
      });
    }
    TRY_ASSIGN(Bounds length, length_in(properties));
    if (schema.type == Type::fixed) length = {schema.size, schema.size};
    const bool is_text = schema.type == Type::string;
    const auto text_of = [&](std::string_view key) {
      return is_text ? serde::string_member(properties, key) : std::nullopt;
    };
    const std::string prefix = text_of("prefix").value_or("");
    const std::string suffix = text_of("suffix").value_or("");
    Generator numbers;
    if (is_text && properties.contains("iteration")) {
      TRY_ASSIGN(numbers, integers(Type::int64, properties));
    }
    const std::string usual = schema.logical == serde::Logical::uuid && is_text
                                  ? "[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}"
                                  : fmt::format("[a-z]{{{},{}}}", length.least, length.most);
    TRY_ASSIGN(const TextPattern pattern, TextPattern::compile(text_of("regex").value_or(usual)));
    TRY(spend(times, pattern.cost() + std::ssize(prefix) + std::ssize(suffix)));
    return Generator([=](int64_t number, Random& random, Arena& arena) {
      std::string text = prefix;
      numbers ? void(text += std::to_string(numbers(number, random, arena).as_integer()))
              : pattern.append(random, text);
      return is_text ? arena.string(text + suffix) : arena.bytes(as_bytes(text));
    });
  }

  Result<Generator> collections(const serde::Schema& schema, const Json& properties, int64_t times,
                                int depth) {
    TRY_ASSIGN(const Bounds length, length_in(properties));
    const int64_t inner_times = times * std::max<int64_t>(1, length.most);
    TRY_ASSIGN(const Generator element, compile(*schema.element, inner_times, depth + 1));
    Generator key;
    if (schema.type == Type::map) {
      TRY_ASSIGN(key, compile(*schema.key, serde::member(properties, "keys"), inner_times, depth + 1));
    }
    return Generator([=](int64_t number, Random& random, Arena& arena) {
      std::vector<Value> items;
      std::set<std::string_view> keys;
      for (int64_t i = 0, count = between(random, length.least, length.most); i < count; ++i) {
        const int64_t inner = number % (INT64_MAX / kCostMax) * length.most + i;
        const Value name = key ? key(inner, random, arena) : Value();
        if (key && !keys.insert(name.as_string()).second) continue;
        if (key) items.push_back(name);
        items.push_back(element(inner, random, arena));
      }
      return key ? Value::map(arena.copy(items)) : Value::array(arena.copy(items));
    });
  }

  Result<Generator> compounds(const serde::Schema& schema, int64_t times, int depth) {
    std::vector<Generator> parts;
    for (const serde::Field& field : schema.fields) {
      Result<Generator> part = compile(*field.schema, times, depth + 1);
      if (!part.ok()) return field.name.empty() ? part.error() : serde::in_field(field.name, part.error());
      parts.push_back(std::move(*part));
    }
    if (schema.type == Type::variant && parts.empty()) return bad_property("a union has no branches");
    return Generator([&schema, parts = std::move(parts)](int64_t number, Random& random, Arena& arena) {
      if (schema.type == Type::variant) {
        const size_t branch = random() % parts.size();
        return serde::in_branch(schema, branch, parts[branch](number, random, arena), arena);
      }
      const std::span<Value> fields = arena.values(parts.size());
      for (size_t i = 0; i < parts.size(); ++i) fields[i] = parts[i](number, random, arena);
      return Value::record(fields);
    });
  }

  Arena& constants_;
  int64_t cost_ = 0;  // about the most bytes of a record
};

}  // namespace

Result<Generator> make_generator(const serde::Schema& schema, serde::Arena& constants) {
  return GeneratorCompiler(constants).compile(schema, 1, 0);
}

}  // namespace millrace::connectors::datagen
