-- S1-24: Stream and table: +50, +25, -60 give the balances 50, 75, 15
--$ printf '12345:%s\n' 50 25 -60 | millrace produce bookings --key-separator :
CREATE STREAM bookings (account VARCHAR KEY, amount INT) WITH (KAFKA_TOPIC='bookings', VALUE_FORMAT='DELIMITED');
CREATE TABLE balances AS SELECT account, SUM(amount) AS balance FROM bookings GROUP BY account;
SELECT balance FROM balances EMIT CHANGES;
--> 50
--> 75
--> 15
SELECT * FROM balances;
--> "12345", 15
