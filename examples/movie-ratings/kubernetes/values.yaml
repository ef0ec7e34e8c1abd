# Values for the Helm chart: the topics of the demo, and the user of the application with its rights.
topics:
  raw-movies: {partitions: 16}
  raw-ratings: {partitions: 16}
  rated-movies: {partitions: 16}
users:
  movies: {secret: movies}
acls:
  - {principal: "User:movies", resource_type: topic, name: raw-movies, operations: [read]}
  - {principal: "User:movies", resource_type: topic, name: raw-ratings, operations: [read, write]}
  - {principal: "User:movies", resource_type: topic, name: rated-movies, operations: [write]}
  # Kafka Streams names its group, its internal topics and its transactional ids after the application id.
  - {principal: "User:movies", resource_type: group, name: movies, operations: [read]}
  - {principal: "User:movies", resource_type: topic, name: movies-, pattern_type: prefixed, operations: [all]}
  - {principal: "User:movies", resource_type: transactional_id, name: movies-, pattern_type: prefixed, operations: [write]}
