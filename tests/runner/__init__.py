"""Chooses, prepares and schedules the tests: the pytest plugin, the table of slow groups, and the budget of CI."""
