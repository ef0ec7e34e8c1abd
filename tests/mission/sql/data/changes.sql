-- Written by hand in the layout of Debezium's envelope: an insert, two updates and a delete.
--$ millrace produce asgard.demo.customers --value-schema data/changes.avsc --timestamp 1500000000500 --allow-expired < data/changes.txt
CREATE STREAM CUSTOMERS_CDC_STREAM WITH (KAFKA_TOPIC='asgard.demo.customers', VALUE_FORMAT='AVRO');
