// Catch2 2.13 (Debian 12) and 3.x under one name.
#pragma once

#ifdef __clang__
#pragma clang diagnostic ignored "-Wc2y-extensions"  // Catch2's macros use __COUNTER__
#endif
#if __has_include(<catch2/catch_all.hpp>)
#include <catch2/catch_all.hpp>
#else
#include <catch2/catch.hpp>
#endif
