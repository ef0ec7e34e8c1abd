-- All at 2020-07-06T15:46:00Z.
--$ millrace produce ratings --value-schema data/ratings.avsc --timestamp 1594050360000 --allow-expired < data/ratings.txt
CREATE STREAM RATINGS WITH (KAFKA_TOPIC='ratings', VALUE_FORMAT='AVRO');
