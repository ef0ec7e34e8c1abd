-- S4-06: possible_fraud: the fourth attempt within 5 seconds raises a row
-- The fourth attempt of card A is in the next window.
--$ printf '%s\n' A,1000 A,2000 A,4999 A,5000 B,5000 B,6000 B,7000 B,9999 | millrace produce attempts
CREATE STREAM authorization_attempts (card_number VARCHAR, ts BIGINT)
  WITH (KAFKA_TOPIC='attempts', VALUE_FORMAT='DELIMITED', TIMESTAMP='ts');
CREATE TABLE possible_fraud AS SELECT card_number, count(*) FROM authorization_attempts
  WINDOW TUMBLING (SIZE 5 SECONDS) GROUP BY card_number HAVING count(*) > 3;
SELECT * FROM possible_fraud EMIT CHANGES;
--> "B", 5000, 10000, 4
SELECT * FROM possible_fraud;
--> "B", 5000, 10000, 4
