-- S0-38: CREATE SINK CONNECTOR is understood, and asks for a Connect worker
-- Open: Connect and its S3 sink; no object is written
CREATE SINK CONNECTOR dw WITH ('connector.class'='S3Connector', 'topics'='widgets');
--! No Kafka Connect is configured. Set ksql.connect.url
