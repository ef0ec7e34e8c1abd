"""Requests and logins that are written by hand, and share nothing with the broker's code."""
