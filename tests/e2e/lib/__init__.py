"""What the end-to-end tests share: processes, clients and faults. bench/ and tests/chaos use it, too."""
