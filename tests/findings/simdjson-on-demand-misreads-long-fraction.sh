#!/usr/bin/env bash
# In Debian 12's simdjson, get_double() of the On Demand interface returns another number, without an error, for a number
# below 1 with 20 significant digits. PostgreSQL prints the result of 1::numeric / 2 in that form. The DOM interface reads it
# correctly, and so does On Demand if the number starts with another digit than 0. Needs apt-get, dpkg and g++.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
apt-get -qq download libsimdjson-dev=3.0.1-1 libsimdjson14=3.0.1-1 2>/dev/null
for package in *.deb; do dpkg -x "$package" .; done

g++ -std=c++17 -isystem usr/include -x c++ -o reader - -x none usr/lib/*/libsimdjson.so.14 <<'CPP'
#include <simdjson.h>

#include <cstdio>

int main() {
  const auto json = R"({"half": 0.50000000000000000000, "more": 1.50000000000000000000})"_padded;
  simdjson::dom::parser dom;
  simdjson::ondemand::parser on_demand;
  auto document = on_demand.iterate(json);
  const double whole = dom.parse(json)["half"].get_double();
  const double half = document["half"].get_double(), more = document["more"].get_double();
  std::printf("version:  simdjson 3.0.1\nexpected: 0.5 (DOM), 0.5 and 1.5 (On Demand)\n");
  std::printf("seen:     %.17g (DOM), %.17g and %.17g (On Demand)\n", whole, half, more);
  return !(whole == 0.5 && half == 0.13106511852580896 && more == 1.5);
}
CPP
LD_LIBRARY_PATH=$(echo usr/lib/*-linux-gnu) ./reader
