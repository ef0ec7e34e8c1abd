-- S0-41: One topic as a stream (where has robin been?) and as a table (where is robin?)
RUN SCRIPT 'data/movements.sql';
SELECT * FROM MOVEMENTS EMIT CHANGES;
--> "robin", "Leeds"
--> "robin", "London"
--> "robin", "Wakefield"
--> "robin", "Leeds"
CREATE SOURCE TABLE MOVEMENTS_T (PERSON VARCHAR PRIMARY KEY, LOCATION VARCHAR) WITH (VALUE_FORMAT='JSON', KAFKA_TOPIC='movements');
SELECT PERSON, LOCATION, ROWOFFSET FROM MOVEMENTS_T;
--> "robin", "Leeds", 3
