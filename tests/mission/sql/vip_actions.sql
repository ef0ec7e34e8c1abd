-- S4-08: vip_actions: a left join with a filter on the table's side
--$ printf '%s\n' u1:Platinum u2:Gold | millrace produce users --key-separator : --timestamp 1 --allow-expired
--$ printf '%s\n' u1,home,view u2,home,view u3,cart,view u1,cart,buy | millrace produce clickstream
CREATE TABLE users (user_id VARCHAR PRIMARY KEY, level VARCHAR) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='DELIMITED');
CREATE STREAM clickstream (userid VARCHAR, page VARCHAR, action VARCHAR) WITH (KAFKA_TOPIC='clickstream', VALUE_FORMAT='DELIMITED');
CREATE STREAM vip_actions AS SELECT userid, page, action FROM clickstream c LEFT JOIN users u ON c.userid = u.user_id
  WHERE u.level = 'Platinum';
SELECT * FROM vip_actions;
--> "u1", "home", "view"
--> "u1", "cart", "buy"
