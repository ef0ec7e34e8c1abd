// Functions from shared libraries that are written against include/millrace/sql_function.h.
#pragma once

#include "base/result.h"

struct millrace_sql_library;

namespace millrace::sql {

class FunctionRegistry;

/// Loads all files *.so in `directory`, in the order of their names; none if it is the empty string. They stay
/// loaded. Error: invalid_config, which names the file.
Status load_user_functions(const std::string& directory, FunctionRegistry& registry);

/// Adds the functions of one library, which must outlive their use. Names of built-in functions are refused.
Status add_user_functions(const millrace_sql_library& library, FunctionRegistry& registry);

}  // namespace millrace::sql
