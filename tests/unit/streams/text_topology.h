// Topologies over text, and stories that run them in the test driver.
#pragma once

#include "platform/streams/test_driver.h"
#include "platform/streams/topology_builder.h"

namespace millrace::streams::text {

/// Strings. "unreadable" and "unwritable" give INVALID_RECORD; decoding "fatal" gives io_error.
Formats formats();
/// Appends the values of a group; undo removes the first occurrence.
Aggregation concatenation(const std::string& store, Windows windows = {}, Emit emit = Emit::on_update);
/// "left/right", with "-" for null. Its name is "j".
Join pairing(JoinKind kind);
/// The first letter of the value becomes the key; "_" is the null key.
PerTask<Rekeyer> by_initial();
PerTask<Mapper> initial();

struct Builder : TopologyBuilder {
  Builder() : TopologyBuilder("app") {}
  Stream events(const std::string& topic) { return stream({topic, formats()}); }
  Table rows(const std::string& topic) { return table({topic, formats()}, {topic, formats()}); }
  /// Writes the values "key[start,end]=value" to the topic "out".
  TopologyPtr show(Stream result);
  TopologyPtr show(Table result) { return show(to_stream(result)); }
};

/// From "topic key=value@timestamp", with "-" for null.
TestRecord parse(std::string_view line);
/// Pipes a record, or commits for "commit". Returns "value@timestamp" of each output.
std::string step(TestDriver& driver, std::string_view line);
/// Checks lines of "input -> outputs". Without a cache, it runs again with a restart after each line.
void check_story(const TopologyPtr& topology, std::string_view story, TestDriverOptions options = {});

}  // namespace millrace::streams::text
