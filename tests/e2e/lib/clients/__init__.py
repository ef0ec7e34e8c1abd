"""Producers and consumers that remember what they saw."""
