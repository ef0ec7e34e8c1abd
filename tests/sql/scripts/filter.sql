CREATE STREAM filtered AS SELECT * FROM s WHERE n >= ${least};
