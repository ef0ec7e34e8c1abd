--$ millrace produce widgets < data/widgets.txt
CREATE STREAM WIDGETS (reading_ts VARCHAR, sensor_id VARCHAR, production_line VARCHAR, widget_type VARCHAR,
  temp_celcius INT, widget_weight_g INT, colour VARCHAR) WITH (KAFKA_TOPIC='widgets', VALUE_FORMAT='JSON');
