"""Clients of the console, the REST proxy, the schema registry and SQL."""
