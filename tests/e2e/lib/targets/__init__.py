"""The servers that connectors read from and write to."""
