-- S0-30: A stream over sensor events
-- Open: the datagen connector; the events come from a file
RUN SCRIPT 'data/widgets.sql';
SELECT reading_ts, sensor_id, production_line, widget_type, temp_celcius, widget_weight_g FROM WIDGETS EMIT CHANGES LIMIT 1;
--> "2020-02-14T12:19:20Z", "aa-101", "w01", "acme94", 23, 100
