-- S4-07: pageviews: from JSON to Avro, and to four partitions
--$ echo '{"userid":"u1","page":"home"}' | millrace produce pageviews_json
CREATE STREAM pageviews_json (userid VARCHAR, page VARCHAR) WITH (KAFKA_TOPIC='pageviews_json', VALUE_FORMAT='JSON');
CREATE STREAM pageviews WITH (PARTITIONS=4, VALUE_FORMAT='AVRO') AS SELECT * FROM pageviews_json;
--$ kcat -b $MILLRACE_BOOTSTRAP -L -t PAGEVIEWS
--~ with 4 partitions
--$ millrace consume PAGEVIEWS --avro --exit-at-end
--> {"USERID":{"string":"u1"},"PAGE":{"string":"home"}}
