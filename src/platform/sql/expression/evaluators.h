// The Node::Evaluators of operators and special forms. The compiler has converted the operands to fitting
// types. The comments give the meaning of the node's members.
#pragma once

#include "platform/sql/expression/node.h"

namespace millrace::sql::evaluators {

/// The outcomes of a comparison, as bits. NaN is unordered.
inline constexpr size_t kLess = 1, kEqual = 2, kGreater = 4, kUnordered = 8;

Value variable(Node& node, Context& context);  ///< index: into Context::variables
Value lambda(Node& node, Context& context);  ///< index: of its first variable; constant: the cost of one run
Value call(Node& node, Context& context);
/// Fills Node::arguments. False if the function is not to be called, because of a NULL or a failure.
bool load_arguments(Node& node, Context& context);

Value field(Node& node, Context& context);  ///< index: of the field
Value subscript(Node& node, Context& context);
Value construct(Node& node, Context& context);  ///< an ARRAY, MAP or STRUCT; each item is a part
Value cast(Node& node, Context& context);
// A failure inside a part makes only that part NULL (Context::confine_failure()). The parts are those of ksqlDB.
Value call_as_part(Node& node, Context& context);   ///< an argument of a function
Value field_as_part(Node& node, Context& context);  ///< likewise
Value cast_as_part(Node& node, Context& context);   ///< a CAST that the statement has written

Value searched_case(Node& node, Context& context);
Value simple_case(Node& node, Context& context);

Value negate(Node& node, Context& context);
Value arithmetic(Node& node, Context& context);  ///< index: an Arithmetic
Value add_strings(Node& node, Context& context);

Value comparison(Node& node, Context& context);  ///< index: the outcomes that give true
Value is_distinct(Node& node, Context& context);
Value between(Node& node, Context& context);
Value in_list(Node& node, Context& context);
Value is_null(Node& node, Context& context);
Value like(Node& node, Context& context);        ///< constant: the escape character, or the empty string
Value connective(Node& node, Context& context);  ///< index: 0 for AND, 1 for OR
Value logical_not(Node& node, Context& context);

}  // namespace millrace::sql::evaluators
