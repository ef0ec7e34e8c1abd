-- DS-8: Demo streams-movie-demo, its SQL variant: movies with an average above 8
-- Open: Confluent's serializers in the Spring application; a StatefulSet as an alternative to its Deployment
--$ printf '%s\n' '1::The Mill::Drama|War' '2::Low Water::Comedy' | millrace produce raw-movies --timestamp 1 --allow-expired
--$ printf '%s\n' 7::2::9 7::1::8 8::2::5 8::1::9 | millrace produce raw-ratings
CREATE STREAM raw_movies (line VARCHAR) WITH (KAFKA_TOPIC='raw-movies', VALUE_FORMAT='KAFKA');
CREATE STREAM raw_ratings (line VARCHAR) WITH (KAFKA_TOPIC='raw-ratings', VALUE_FORMAT='KAFKA');
CREATE STREAM movies_rekeyed WITH (VALUE_FORMAT='JSON') AS
  SELECT CAST(SPLIT(line, '::')[1] AS BIGINT) AS movie_id, SPLIT(line, '::')[2] AS title, SPLIT(SPLIT(line, '::')[3], '|') AS genres
  FROM raw_movies PARTITION BY movie_id;
CREATE TABLE movies (movie_id BIGINT, title VARCHAR, genres ARRAY<VARCHAR>)
  WITH (VALUE_FORMAT='JSON', KAFKA_TOPIC='MOVIES_REKEYED', KEY='movie_id');
CREATE STREAM ratings WITH (VALUE_FORMAT='AVRO') AS
  SELECT CAST(SPLIT(line, '::')[2] AS BIGINT) AS movie_id, CAST(SPLIT(line, '::')[3] AS DOUBLE) AS rating FROM raw_ratings;
CREATE TABLE best AS SELECT movie_id, SUM(rating)/COUNT(rating) AS average FROM ratings
  GROUP BY movie_id HAVING SUM(rating)/COUNT(rating) > 8;
CREATE TABLE rated_movies AS SELECT b.movie_id, title, genres, average FROM best b JOIN movies m ON b.movie_id = m.movie_id;
SELECT * FROM rated_movies;
--> 1, "The Mill", ["Drama", "War"], 8.5
