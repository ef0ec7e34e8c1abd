// The ExpressionNode::Evaluators of operators and special forms. The compiler has converted the operands to fitting
// types. The comments give the meaning of the node's members.
#pragma once

#include "platform/sql/expression/node.h"

namespace millrace::sql::evaluators {

/// The outcomes of a comparison, as bits.
inline constexpr size_t kLess = 1, kEqual = 2, kGreater = 4;

Value variable(ExpressionNode& node, RowContext& context);  ///< index: into RowContext::variables
Value lambda(ExpressionNode& node,
             RowContext& context);  ///< index: of its first variable; constant: the cost of one run
Value call(ExpressionNode& node, RowContext& context);
/// Fills ExpressionNode::arguments. False if the function is not to be called, because of a NULL or a failure.
bool load_arguments(ExpressionNode& node, RowContext& context);

Value field(ExpressionNode& node, RowContext& context);  ///< index: of the field
Value subscript(ExpressionNode& node, RowContext& context);
Value construct(ExpressionNode& node,
                RowContext& context);  ///< an ARRAY, MAP or STRUCT
Value cast(ExpressionNode& node, RowContext& context);

Value searched_case(ExpressionNode& node, RowContext& context);
Value simple_case(ExpressionNode& node, RowContext& context);

Value negate(ExpressionNode& node, RowContext& context);
Value arithmetic(ExpressionNode& node, RowContext& context);  ///< index: an Arithmetic
Value add_strings(ExpressionNode& node, RowContext& context);

Value comparison(ExpressionNode& node, RowContext& context);  ///< index: the outcomes that give true
Value is_distinct(ExpressionNode& node, RowContext& context);
Value between(ExpressionNode& node, RowContext& context);
Value in_list(ExpressionNode& node, RowContext& context);
Value is_null(ExpressionNode& node, RowContext& context);
Value like(ExpressionNode& node,
           RowContext& context);  ///< constant: the escape character, or the empty string
Value connective(ExpressionNode& node, RowContext& context);  ///< index: 0 for AND, 1 for OR
Value logical_not(ExpressionNode& node, RowContext& context);

}  // namespace millrace::sql::evaluators
