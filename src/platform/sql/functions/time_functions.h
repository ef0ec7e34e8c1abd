// The functions for dates and times.
#pragma once

namespace millrace::sql {

class FunctionRegistry;

void add_time_functions(FunctionRegistry& registry);

}  // namespace millrace::sql
