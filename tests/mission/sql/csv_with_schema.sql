-- S0-28: A weather station's CSV rows get a declared schema
--$ printf '%s\n' '03344,"Bingley, No 2",1012.5,7' '03346,Leeds,broken,8' '03347,York,,-2' | millrace produce weather
CREATE STREAM weather (station VARCHAR, place VARCHAR, pressure DOUBLE, celsius INT)
  WITH (KAFKA_TOPIC='weather', VALUE_FORMAT='DELIMITED');
CREATE STREAM readings WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM weather;
-- The query stops at the broken row, until it is told to skip it.
RESUME CSAS_READINGS_0 SKIP 'weather' PARTITION 0 OFFSET 1;
SELECT * FROM readings;
--> "03344", "Bingley, No 2", 1012.5, 7
--> "03347", "York", null, -2
--$ curl -s $MILLRACE_SCHEMA_REGISTRY/subjects/READINGS-value/versions/1/schema
--~ STATION.*PLACE.*PRESSURE.*CELSIUS
