--$ millrace produce items --value-schema data/items.avsc --key-separator '|' --timestamp 1 --allow-expired < data/items.txt
--$ millrace produce orders --value-schema data/orders.avsc < data/orders.txt
CREATE STREAM ORDERS WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO', TIMESTAMP='ORDERTIME');
