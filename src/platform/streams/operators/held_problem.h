// HeldProblem: a context for calls of a function whose problem the operator handles itself.
#pragma once

#include <optional>

#include "platform/streams/operators/operator.h"

namespace millrace::streams {

class HeldProblem final : private ProcessorContext {
 public:
  explicit HeldProblem(OperatorContext& task) : task_(task) {}

  /// The context for one call. It has the task's arena.
  ProcessorContext& begin() {
    error_.reset();
    use_arena(task_.arena());
    return *this;
  }
  /// Whether that call has reported a problem.
  bool failed() const { return error_.has_value(); }
  /// Gives the problem, if any, to OperatorContext::reject(). So only INVALID_RECORD can be skipped.
  void pass_on() const {
    if (error_) task_.reject(ProblemKind::processing, step_, *error_);
  }

 private:
  void report(std::string_view step, const Error& error) override {
    if (error_) return;
    step_ = step;
    error_ = error;
  }

  OperatorContext& task_;
  std::string step_;
  std::optional<Error> error_;
};

}  // namespace millrace::streams
