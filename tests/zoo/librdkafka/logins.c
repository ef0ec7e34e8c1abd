/* The login program of librdkafka; see README.md. */

#include <librdkafka/rdkafka.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static char failure[1000]; /* the first error of the current login */

static void on_error(rd_kafka_t* client, int code, const char* reason, void* unused) {
  (void)client, (void)code, (void)unused;
  if (!*failure) snprintf(failure, sizeof failure, "%s", reason);
}

static void on_delivery(rd_kafka_t* client, const rd_kafka_message_t* message, void* unused) {
  if (message->err) on_error(client, message->err, rd_kafka_err2str(message->err), unused);
}

static void require(bool holds, const char* error) {
  if (holds) return;
  fprintf(stderr, "%s\n", error);
  exit(1);
}

static rd_kafka_t* open_client(rd_kafka_type_t type, const char* file) {
  char line[4096], key[100], value[4096], error[500];
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  FILE* in = fopen(file, "r");
  require(in, file);
  while (fgets(line, sizeof line, in)) {
    if (sscanf(line, "%99[a-z.]=%4095[^\n]", key, value) != 2) continue;
    require(rd_kafka_conf_set(conf, key, value, error, sizeof error) == RD_KAFKA_CONF_OK, error);
  }
  fclose(in);
  rd_kafka_conf_set(conf, "log_level", "0", NULL, 0);
  rd_kafka_conf_set_error_cb(conf, on_error);
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  rd_kafka_t* client = rd_kafka_new(type, conf, error, sizeof error);
  require(client, error);
  snprintf(line, sizeof line, "%s.token", file);
  if ((in = fopen(line, "r"))) {
    require(fgets(value, sizeof value, in), line);
    const int64_t until_ms = (time(NULL) + 600) * 1000;
    require(!rd_kafka_oauthbearer_set_token(client, value, until_ms, "zoo", NULL, 0, error, sizeof error),
            error);
    fclose(in);
  }
  return client;
}

static void write_record(const char* name, char* file) {
  rd_kafka_t* client = open_client(RD_KAFKA_PRODUCER, file);
  rd_kafka_producev(client, RD_KAFKA_V_TOPIC(name), RD_KAFKA_V_VALUE(file, strlen(file)), RD_KAFKA_V_END);
  while (!*failure && rd_kafka_outq_len(client) > 0) rd_kafka_poll(client, 10);
  rd_kafka_destroy(client);
}

static void read_record(const char* name, const char* file) {
  rd_kafka_t* client = open_client(RD_KAFKA_CONSUMER, file);
  rd_kafka_topic_t* topic = rd_kafka_topic_new(client, name, NULL);
  rd_kafka_consume_start(topic, 0, 0);
  for (bool found = false; !found && !*failure; rd_kafka_poll(client, 0)) {
    rd_kafka_message_t* message = rd_kafka_consume(topic, 0, 10);
    if (!message) continue;
    on_delivery(client, message, NULL);
    found = message->len == strlen(file) && !memcmp(message->payload, file, message->len);
    rd_kafka_message_destroy(message);
  }
  rd_kafka_consume_stop(topic, 0);
  rd_kafka_topic_destroy(topic);
  rd_kafka_destroy(client);
}

int main(int count, char** files) {
  for (int i = 1; i < count; i++) {
    char topic[100] = "";
    sscanf(files[i], "%99[^.]", topic);
    *failure = 0;
    write_record(topic, files[i]);
    if (!*failure) read_record(topic, files[i]);
    printf("%s %s\n", files[i], *failure ? failure : "ok");
    fflush(stdout);
  }
}
