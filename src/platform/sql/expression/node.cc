#include "platform/sql/expression/node.h"

namespace millrace::sql {

ExpressionNode::ExpressionNode() = default;
ExpressionNode::ExpressionNode(const ExpressionNode& other) = default;
ExpressionNode::ExpressionNode(ExpressionNode&& other) noexcept = default;
ExpressionNode& ExpressionNode::operator=(const ExpressionNode& other) = default;
ExpressionNode& ExpressionNode::operator=(ExpressionNode&& other) noexcept = default;
ExpressionNode::~ExpressionNode() = default;

}  // namespace millrace::sql
