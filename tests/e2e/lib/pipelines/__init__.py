"""Connect workers and their connectors, and generated data for them."""
