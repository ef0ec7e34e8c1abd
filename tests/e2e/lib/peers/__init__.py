"""Apache Kafka and the programs of its platform."""
