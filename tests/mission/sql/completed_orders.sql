-- S4-03: CREATE STREAM completedOrders: a filter
--$ printf '%s\n' 1,COMPLETE 2,OPEN 3, 4,COMPLETE | millrace produce orders
CREATE STREAM orders (id INT, status VARCHAR) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='DELIMITED');
CREATE STREAM completedOrders AS SELECT * FROM orders WHERE status='COMPLETE';
SELECT * FROM completedOrders;
--> 1, "COMPLETE"
--> 4, "COMPLETE"
