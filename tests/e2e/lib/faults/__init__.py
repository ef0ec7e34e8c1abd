"""Failing disks, wrong clocks, frozen threads, kills and separate networks."""
